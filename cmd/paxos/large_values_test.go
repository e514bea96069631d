package main

import (
	"math/rand/v2"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/server/listclient"
	"paxos/server/value"
)

// document returns a string whose JSON text has the given size. encoding/json would make it longer.
func document(size int) value.Value {
	text, r := make([]byte, size-2), rand.New(rand.NewPCG(uint64(size), 0))
	for i := range text {
		text[i] = "<>abcdef"[r.IntN(8)]
	}
	return value.Bytes(text)
}

func (s serving) largeClient() *listclient.Client {
	c, err := listclient.New(listclient.Config{Servers: s.Addresses(), Dial: s.dialer(), MaxValue: listclient.MaxValueBytes, Timeout: 30 * time.Second})
	ok(s.t, err)
	s.t.Cleanup(func() { c.Close() })
	return c
}

func TestAnImpossibleMaxValueIsRefused(t *testing.T) {
	for _, size := range []string{"", "MiB", "100", "9MiB", "1.5MiB", "-20000", "20000GB"} {
		failsWith(t, cli.ExitUsage, []string{"server", "--max-value=" + size}, "want 16KiB to 8MiB")
	}
}
