package main

import (
	"testing"

	"paxos/cmd/paxos/internal/cli"
)

func TestWrongUsageOfTrimAndRetentionNamesTheRemedy(t *testing.T) {
	for want, args := range map[string][]string{
		`"before" not set`:        {"trim", "servers"},
		"name one cluster":        {"trim", "--before", "1"},
		"or --config FILE":        {"retention", "servers", "--config", "paxos.conf"},
		"--key-file is only for":  {"retention", "servers", "--key-file", "key"},
		"--tls is only for":       {"retention", "--config", "paxos.conf", "--tls"},
		"such as 10GiB":           {"retention", "servers", "--bytes", "1.5G"},
		"such as 7d":              {"retention", "servers", "--age", "7"},
		"--timeout 0: want more ": {"retention", "servers", "--timeout", "0"},
	} {
		ends(t, cli.ExitUsage, want, args...)
	}
}
