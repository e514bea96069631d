package main

import (
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
)

func TestStatusTakesOneKindOfCluster(t *testing.T) {
	for args, want := range map[string]string{
		"status":                        "name one cluster",
		"status servers --config c":     "name one cluster",
		"status servers --key-file k":   "--key-file is only for the multicast roles",
		"status --config c --tls":       "--tls is only for list servers",
		"status --config c --timeout 0": "--timeout 0",
	} {
		failsWith(t, cli.ExitUsage, strings.Fields(args), want)
	}
}
