package lab

import (
	"paxos/internal/testutil/ensure"
)

var ok = ensure.NoError
