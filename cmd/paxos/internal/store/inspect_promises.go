package store

import (
	"fmt"

	"github.com/spf13/cobra"

	"paxos/inspect"
	"paxos/protocol"
)

func newInspectPromises(f inspectFlags) *cobra.Command {
	return f.command(&cobra.Command{
		Use:   "promises DIR",
		Short: "Print the promise, round and pins of an acceptor",
		Long: `Print the highest promised ballot, the round, and the pins (which store belongs to which
acceptor): the current state, including the log, and that of the checkpoint.`,
		Example: "  paxos inspect promises paxos-data/acceptor-1",
	}, showPromises)
}

// promises is what inspect promises prints in JSON.
type promises struct {
	Checkpoint *promise          `json:"checkpoint"` // null: unreadable
	Now        promise           `json:"now"`
	Whole      bool              `json:"whole"` // false: there may be more
	Damaged    []inspect.Finding `json:"damaged,omitempty"`
}

type promise struct {
	Promised inspect.Ballot `json:"promised"`
	Round    uint64         `json:"round"`
	Pins     []inspect.Pin  `json:"pins"`
}

// rows returns the lines of text output. before is the prefix of values that may be too low.
func (p promise) rows(before string) []row {
	rows := []row{{"  promised", before + fullBallot(p.Promised.Ballot)}, {"  round", before + fmt.Sprint(p.Round)}}
	for i, binding := range p.Pins {
		rows = append(rows, row{nameOnce(i, "  pins"), fmt.Sprintf("acceptor %s: store %s", binding.Acceptor, binding.Store)})
	}
	return rows
}

func newPromise(b protocol.Ballot, round uint64, bindings []protocol.StoreBinding) promise {
	return promise{inspect.Ballot{Ballot: b}, round, inspect.Pins(bindings)}
}

func showPromises(l *inspection) error {
	s := l.folder.State()
	l.title()
	damage := l.folder.Damage()
	p := promises{
		Now:   newPromise(s.Restored.Promised, s.Restored.Round, s.Restored.Pins),
		Whole: len(damage) == 0, Damaged: damage,
	}
	rows := append([]row{{"now", "checkpoint and log"}}, p.Now.rows(atLeast(p.Whole))...)
	if !s.HasSaved {
		return l.object(p, append(rows, row{"checkpoint", "unreadable"})...)
	}
	saved := newPromise(s.Saved.Promised, s.Saved.Round, s.Saved.Pins)
	p.Checkpoint = &saved
	rows = append(rows, row{"checkpoint", fmt.Sprintf("at instance %s", s.Saved.Applied)})
	return l.object(p, append(rows, saved.rows("")...)...)
}

// fullBallot formats a ballot with its full incarnation.
func fullBallot(b protocol.Ballot) string {
	if b.IsZero() {
		return "nothing"
	}
	return fmt.Sprintf("%s  (round %d, proposer %s, incarnation %016x)", b, b.Round, b.Proposer, b.Incarnation)
}
