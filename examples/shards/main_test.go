package main

import (
	"strings"
	"testing"

	"paxos/internal/lab/local/servers"
)

func TestNoKeyIsLostWhileShardsMove(t *testing.T) {
	at, err := servers.FreeAddresses(4)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(&out, t.TempDir(), at, 4); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	if got := strings.Count(out.String(), " moved "); got != 4 {
		t.Errorf("%d shards moved, want 4:\n%s", got, &out)
	}
}
