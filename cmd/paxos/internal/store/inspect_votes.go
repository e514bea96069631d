package store

import (
	"github.com/spf13/cobra"

	"paxos/inspect"
	"paxos/protocol"
)

func newInspectVotes(f inspectFlags) *cobra.Command {
	var instance uint64
	cmd := f.command(&cobra.Command{
		Use:   "votes DIR",
		Short: "Print the votes above the checkpoint, or all votes for one instance",
		Long: `Print the votes above the checkpoint, or all votes for one instance.

By default these are the votes that the node would start with: the last one for each
instance. With --instance all remaining votes for that instance are printed in order,
with the commands in their values. 'paxos inspect instance' shows whether it is decided.

The text shortens the values. JSON has them whole, in the field "commands".`,
		Example: "  paxos inspect votes paxos-data/acceptor-1\n  paxos inspect votes paxos-data/acceptor-1 --instance 1234",
	}, func(l *inspection) error { return showVotes(l, protocol.Instance(instance)) })
	cmd.Flags().Uint64Var(&instance, "instance", 0, "print all votes for instance `N`")
	return cmd
}

// voteLine is a line of inspect votes in JSON.
type voteLine struct {
	Instance protocol.Instance `json:"instance"`
	Ballot   inspect.Ballot    `json:"ballot"`
	Value    inspect.Value     `json:"value"`
	In       string            `json:"in,omitempty"`
	Items    []string          `json:"items,omitempty"`
	Commands []inspect.Command `json:"commands,omitempty"`
}

const (
	voteColumns      = "%12v  %-16s %-10v %s\n"
	voteColumnsWhere = "%12v  %-16s %-10v %-14s %s\n" // for one instance
)

func showVotes(l *inspection, instance protocol.Instance) error {
	l.encoder.SetEscapeHTML(false) // so that grep finds a value with <, > or &
	if instance == 0 {
		l.heading(voteColumns, "INSTANCE", "BALLOT", "BYTES", "VALUE")
		return l.folder.Votes(func(v inspect.Vote) error { return showVote(l, v, false) })
	}
	l.heading(voteColumnsWhere, "INSTANCE", "BALLOT", "BYTES", "IN", "VALUE")
	l.folder.State() // reports damage
	found := false
	err := l.folder.VotesFor(instance, func(v inspect.Vote) error { found = true; return showVote(l, v, true) })
	if !found && err == nil {
		l.text("note: this store has no vote for instance %s; 'paxos inspect instance' shows why\n", instance)
	}
	return err
}

func showVote(l *inspection, v inspect.Vote, items bool) error {
	line := voteLine{Instance: v.Instance, Ballot: inspect.Ballot{Ballot: v.Ballot}, Value: inspect.DescribeValue(v.Value), In: v.In}
	if l.json {
		line.Commands = inspect.Commands(v.Value)
	}
	if !items {
		return l.item(line, voteColumns, v.Instance, v.Ballot, line.Value.Bytes, inspect.Preview(v.Value))
	}
	line.Items = inspect.Items(v.Value)
	err := l.item(line, voteColumnsWhere, v.Instance, v.Ballot, line.Value.Bytes, v.In, inspect.Preview(v.Value))
	for _, item := range line.Items {
		l.text("%12s  %s\n", "", item)
	}
	return err
}
