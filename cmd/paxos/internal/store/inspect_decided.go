package store

import (
	"fmt"

	"github.com/spf13/cobra"

	"paxos/inspect"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
)

func newInspectDecided(f inspectFlags) *cobra.Command {
	var from, to uint64
	cmd := f.command(&cobra.Command{
		Use:   "decided DIR",
		Short: "Print the decided instances",
		Long: `Print the decided instances, as far as this store knows them.

Their results are in the list, but no store records which entries belong to which
instance. If the log still has the node's own vote for an instance, it is shown. That
vote is almost always for the decided value; only the votes of a majority
('paxos inspect instance') or the list can prove it.`,
		Example: "  paxos inspect decided paxos-data/server-1 --from 1000 --to 1020",
	}, func(l *inspection) error { return showDecided(l, protocol.Instance(from), protocol.Instance(to)) })
	cmd.Flags().Uint64Var(&from, "from", 1, "first `INSTANCE`")
	cmd.Flags().Uint64Var(&to, "to", 0, "last `INSTANCE`; 0: the last decided one")
	return cmd
}

// decidedLine is a line of inspect decided in JSON.
type decidedLine struct {
	First  protocol.Instance `json:"first"`
	Last   protocol.Instance `json:"last"`
	Ballot *inspect.Ballot   `json:"own_ballot,omitempty"`
	Value  *inspect.Value    `json:"own_vote,omitempty"`
}

const decidedColumns = "%-25s %-16s %s\n"

func instanceRange(first, last protocol.Instance) string {
	if first == last {
		return first.String()
	}
	return fmt.Sprintf("%s to %s", first, last)
}

func showDecided(l *inspection, from, to protocol.Instance) error {
	l.heading(decidedColumns, "INSTANCES", "OWN VOTE", "VALUE")
	where := "in the list"
	if l.folder.State().SessionsOnly {
		where = "applied; this store keeps only the sessions"
	}
	if last := l.folder.State().Decided(); last < max(from, 1) {
		l.text("note: this store knows %s\n", terminal.Count(uint64(last), "decided instance", "decided instances"))
	}
	defer l.unknown()
	return l.folder.Decided(from, to, func(d inspect.Decided) error {
		line := decidedLine{First: d.First, Last: d.Last, Value: d.Vote}
		ballot := ""
		value := where
		if d.Vote != nil {
			line.Ballot = &inspect.Ballot{Ballot: d.Cast}
			ballot, value = d.Cast.String(), d.Vote.String()
		}
		return l.item(line, decidedColumns, instanceRange(d.First, d.Last), ballot, value)
	})
}
