package lab

import (
	"paxos/internal/lab/testutil/ensure"
)

var ok = ensure.NoError
