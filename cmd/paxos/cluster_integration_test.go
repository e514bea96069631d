//go:build integration

package main

import (
	"paxos/internal/lab/local/process"
	"paxos/protocol"
)

func (r roleCluster) start(role protocol.Role, id int) *process.Process {
	r.t.Helper()
	p, err := r.Start(role, id)
	ok(r.t, err)
	return p
}
