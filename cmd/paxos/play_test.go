package main

import (
	"testing"

	"paxos/cmd/paxos/internal/cli"
)

func TestPlayRefusesRunsThatItCannotShow(t *testing.T) {
	for _, c := range [][]string{
		{"want one of", "--shape", "ring"},
		{"a browser can only show", "--seed", "9007199254740993", "--shape", "servers"},
	} {
		failsWith(t, cli.ExitUsage, append([]string{"play", "--no-browser"}, c[1:]...), c[0])
	}
}
