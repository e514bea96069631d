package main

import (
	"errors"
	"slices"

	"github.com/spf13/cobra"
)

// onWindows are the commands that work on Windows: they only send requests to list servers.
var onWindows = []string{
	"paxos append", "paxos list", "paxos status", "paxos leader transfer",
	"paxos member list", "paxos member add", "paxos member promote", "paxos member remove", "paxos member replace",
	"paxos completion", "paxos version",
}

var errWindows = errors.New("this command does not run on Windows; run it in WSL2 (wsl --install)")

// limitTo makes all commands return an error, except for those with the given paths.
func limitTo(cmd *cobra.Command, paths []string) {
	for _, c := range cmd.Commands() {
		limitTo(c, paths)
	}
	if cmd.Runnable() && !cmd.HasSubCommands() && !slices.Contains(paths, cmd.CommandPath()) {
		cmd.Args = func(*cobra.Command, []string) error { return fail(exitUsage, errWindows) }
	}
}
