package store

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/sys/terminal"
)

func newInspectHistory(f inspectFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "history DIR [DIR...]",
		Short: "Show who has led, and what each change of leader kept or dropped",
		Long: `Show who has led, and what each change of leader kept or dropped.

Prints where each log begins, and then one row for each ballot that the logs still have, in
ascending order. Stores record no times. A ballot is ROUND.PROPOSER.INCARNATION.

  led      a store has a vote in it
  no vote  these stores have only promises for it
  salvage  no proposer has used it: a voter has promised it after damage in its log

A vote is a promise too. The promise of another voter is unknown: it may be compacted, or
in a store that was not named. A new leader "kept" an instance if it proposed the value of
the ballot before it again, as it does for all that no checkpoint has, even if they are
decided. It "replaced" a vote if it proposed another value. A client may have sent a
replaced value again; 'paxos inspect find' shows that.`,
		Example: `  paxos inspect history paxos-data
  paxos inspect history paxos-data/server-1 paxos-data/server-2 --json`,
		Annotations: exitsOfInspect().With(cli.ExitFailed, "the stores belong to several clusters, or one keeps changing"),
		Args:        cobra.MinimumNArgs(1),
	}
	cmd.RunE = cli.Action(func(cmd *cobra.Command, args []string) error { return f.withFolders(cmd, args, (*inspection).history) })
	f.registerForCluster(cmd)
	return cmd
}

func (l *inspection) history(folders []*inspect.Folder) error {
	h, err := inspect.ReadHistory(folders)
	if err != nil {
		return err
	}
	if l.json {
		return l.object(h)
	}
	const logColumns = "%-12s %-34s %-22s %s\n"
	l.text(logColumns, "NODE", "LOG BEGINS", "VOTES FOR INSTANCES", "FOLDER")
	for _, log := range h.Logs {
		votes := "none"
		if log.Votes != nil {
			votes = instanceRange(log.Votes.First, log.Votes.Last)
		}
		l.text(logColumns, log.Name, logStartText(log.Segment), votes, log.Dir)
	}
	width := len("PROMISED BY")
	for _, a := range h.Ballots {
		width = max(width, len(promisedText(a)))
	}
	const columns = "%-14s %8s  %-8s %-*s  %s\n"
	l.text("\n"+columns, "BALLOT", "PROPOSER", "STATE", width, "PROMISED BY", "INSTANCES")
	for _, a := range h.Ballots {
		proposer, state := a.Ballot.Proposer.String(), "no vote"
		switch {
		case a.Led:
			state = "led"
		case a.Salvage:
			proposer, state = "-", "salvage"
		}
		l.text(columns, a.Ballot, proposer, state, width, promisedText(a), instancesText(a))
		for _, x := range a.Replaced {
			l.text("  replaced the %s of %s in ballot %s for instance %s: %s\n",
				terminal.Noun(len(x.Voters)*int(x.Last-x.First+1), "vote", "votes"), idList(x.Voters), x.Ballot, instanceRange(x.First, x.Last), x.Values)
		}
	}
	if len(h.Ballots) == 0 {
		h.Notes = append(h.Notes, "no promise and no vote was found")
	}
	l.notes(h.Notes)
	return nil
}

func logStartText(segment uint64) string {
	switch segment {
	case 0:
		return "it is missing"
	case 1:
		return "when the store was made"
	}
	return fmt.Sprintf("at segment %d; the rest is dropped", segment)
}

func promisedText(a inspect.Attempt) string {
	if len(a.Unknown) == 0 {
		return idList(a.Promised)
	}
	return fmt.Sprintf("%s (%s unknown)", idList(a.Promised), idList(a.Unknown))
}

func instancesText(a inspect.Attempt) string {
	if a.Instances == nil {
		return "-"
	}
	parts := []string{instanceRange(a.Instances.First, a.Instances.Last)}
	if a.Count <= uint64(a.Instances.Last-a.Instances.First) {
		parts = append(parts, fmt.Sprintf("votes for %s of them", terminal.Number(a.Count)))
	}
	if a.Kept > 0 {
		parts = append(parts, "kept "+terminal.Count(a.Kept, "instance", "instances"))
	}
	return strings.Join(parts, "; ")
}
