package main

import (
	"context"
	"encoding/json"
	"testing"

	"paxos/inspect"
	"paxos/internal/lab/local/cluster"
	"paxos/protocol"
)

// statsOf returns the result of "inspect stats --json", or zeros while the store cannot be read.
func statsOf(t *testing.T, dir string) (s inspect.Stats) {
	t.Helper()
	if code, out, _ := call(t, "", "inspect", "stats", dir, "--json"); code == 0 {
		ok(t, json.Unmarshal([]byte(out), &s))
	}
	return s
}

func TestAnAcceptorTakesTheLimitOfItsLog(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	c, err := cluster.New(cluster.Options{Dir: t.TempDir(), NoReserve: true})
	ok(t, err)
	defer c.Close()
	_, err = c.Start(protocol.RoleAcceptor, 1, "--log-bytes", "40MiB")
	ok(t, err)
	ok(t, c.Wait(ctx, "the limit", func() (bool, error) {
		return statsOf(t, c.DataDir(protocol.RoleAcceptor, 1)).LogLimit == 40<<20, nil
	}))
}
