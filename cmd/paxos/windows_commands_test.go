package main

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestOnWindowsOnlyTheCommandsThatSendRequestsRun(t *testing.T) {
	root := newRoot()
	limitTo(root, onWindows)
	ran := 0
	var each func(cmd *cobra.Command)
	each = func(cmd *cobra.Command) {
		for _, c := range cmd.Commands() {
			each(c)
		}
		if !cmd.Runnable() || cmd.HasSubCommands() {
			return
		}
		refused := errors.Is(cmd.ValidateArgs(nil), errWindows)
		if works := slices.Contains(onWindows, cmd.CommandPath()); works == refused {
			t.Errorf("%s: refused: %v", cmd.CommandPath(), refused)
		} else if works {
			ran++
		}
	}
	each(root)
	if ran != len(onWindows) {
		t.Errorf("%d of the %d commands exist", ran, len(onWindows))
	}
}

// Of the commands below member, only move needs a store.
func TestOnWindowsMembersCanBeChanged(t *testing.T) {
	for _, cmd := range allCommands(newRoot()) {
		if path := cmd.CommandPath(); strings.HasPrefix(path, "paxos member ") && slices.Contains(onWindows, path) == (cmd.Name() == "move") {
			t.Errorf("%s: works on Windows: %t", path, cmd.Name() == "move")
		}
	}
}
