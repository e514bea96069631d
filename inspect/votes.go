package inspect

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"paxos/internal/folder/format"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
	"paxos/wal"
)

// Vote is a vote for an instance, and its location.
type Vote struct {
	protocol.Vote
	In string // "checkpoint", or the position in the log; "" if it may be either
}

// Votes visits the votes with which the node would start, by ascending instance:
// for each instance above the checkpoint, the vote with the highest ballot.
func (f *Folder) Votes(visit func(Vote) error) error {
	for _, v := range f.State().Restored.Votes {
		if err := visit(Vote{Vote: v}); err != nil {
			return err
		}
	}
	return f.ctx.Err()
}

// VotesFor visits every vote for an instance that is still in the
// store: first that of the checkpoint, then those in the log, in order.
func (f *Folder) VotesFor(i protocol.Instance, visit func(Vote) error) error {
	var saved *protocol.Vote
	err := f.read(func() error {
		saved = nil
		return f.values(format.BucketVotes, format.NumberKey(uint64(i)), func(v stored) error {
			if vote, err := decodeVote(v); err == nil && vote.Instance == i { // State reports an error
				saved = &vote
			}
			return errEnough
		})
	})
	if err == nil && saved != nil {
		err = visit(Vote{Vote: *saved, In: "checkpoint"})
	}
	if err != nil {
		return err
	}
	return f.votesInLog(wal.Position{}, func(at wal.Position, v protocol.Vote) error {
		if v.Instance != i {
			return nil
		}
		return visit(Vote{Vote: v, In: at.String()})
	})
}

func (f *Folder) votesInLog(from wal.Position, visit func(at wal.Position, v protocol.Vote) error) error {
	return f.Log(from, func(e *LogEntry) error {
		if voted, ok := e.Record.(*protocol.Voted); ok && e.Kind == wal.KindRecord {
			return visit(e.At, voted.Vote)
		}
		return nil
	})
}

// Decided is an instance, or a range of instances, that this store knows to be decided.
type Decided struct {
	First, Last protocol.Instance
	// Vote is the node's own last vote for the instance, if it is still in the log. Its value is
	// nearly always the decided one, but only the votes of a majority, or the list, prove that.
	Vote  *Value
	Cast  protocol.Ballot
	Place wal.Position
}

// Decided visits the instances in [from, to] that this store knows to be decided: those
// in its checkpoint and its log. If to is 0, it continues to the last one. The effects
// of an instance are in the list, but no store records which entries came from it.
func (f *Folder) Decided(from, to protocol.Instance, visit func(Decided) error) error {
	applied := f.State().Decided()
	from = max(from, 1)
	if to == 0 || to > applied {
		to = applied
	}
	own, err := f.ownVotes(from, to)
	if err != nil {
		return err
	}
	for _, d := range own {
		if from < d.First {
			if err := visit(Decided{First: from, Last: d.First - 1}); err != nil {
				return err
			}
		}
		if err := visit(d); err != nil {
			return err
		}
		from = d.Last + 1
	}
	if from > to {
		return nil
	}
	return visit(Decided{First: from, Last: to})
}

// ownVotes returns the votes in the log with the highest ballot, for the instances in [from, to].
func (f *Folder) ownVotes(from, to protocol.Instance) ([]Decided, error) {
	highest := map[protocol.Instance]Decided{}
	err := f.votesInLog(wal.Position{}, func(at wal.Position, v protocol.Vote) error {
		if v.Instance < from || v.Instance > to || !highest[v.Instance].Cast.Less(v.Ballot) {
			return nil
		}
		value := DescribeValue(v.Value)
		highest[v.Instance] = Decided{v.Instance, v.Instance, &value, v.Ballot, at}
		return nil
	})
	byInstance := func(x, y Decided) int { return cmp.Compare(x.First, y.First) }
	return slices.SortedFunc(maps.Values(highest), byInstance), err
}

// Value is a summary of the value of an instance.
type Value struct {
	Bytes    int    `json:"bytes"`
	Commands int    `json:"commands"`
	Runs     int    `json:"runs"`              // of consecutive commands of a session
	Opens    int    `json:"opens"`             // of sessions
	Changes  int    `json:"changes,omitempty"` // of members
	Trims    int    `json:"trims,omitempty"`   // commands that trim the list, or set or follow its policy
	Wrong    string `json:"wrong,omitempty"`   // why the rest cannot be decoded
}

// DescribeValue returns a summary of a value.
func DescribeValue(v protocol.Value) (d Value) {
	d.add(v)
	return d
}

func (d *Value) add(v protocol.Value) {
	d.Bytes += len(v)
	for len(v) > 0 {
		item, rest, err := v.Next()
		switch {
		case err != nil:
			d.Wrong = err.Error()
			return
		case item.Open:
			d.Opens++
		case item.Change != nil:
			d.Changes++
		case item.Retain != nil:
			d.Trims++
		default:
			d.Runs++
			d.Commands += item.Run.Count
		}
		v = rest
	}
}

// Items returns a description of each item of a value.
func Items(v protocol.Value) (items []string) {
	for len(v) > 0 {
		item, rest, err := v.Next()
		switch {
		case err != nil:
			return append(items, "malformed: "+err.Error())
		case item.Open:
			items = append(items, fmt.Sprintf("open a session with nonce %s", item.Nonce))
		case item.Change != nil:
			items = append(items, fmt.Sprintf("change the members: %+v", *item.Change))
		case item.Retain != nil:
			items = append(items, describeRetain(item.Retain))
		default:
			items = append(items, describeRun(item.Run))
		}
		v = rest
	}
	return items
}

func describeRun(r protocol.Run) string {
	text := fmt.Sprintf("session %d: commands %d to %d, %d bytes", r.Session, r.First, r.Last(), len(r.Block))
	if r.Atomic() {
		text += fmt.Sprintf(", of the atomic batch %d to %d", r.Batch.First, r.Batch.Last())
	}
	if r.Batch.Conditional {
		text += fmt.Sprintf(", if the length is %d", r.Batch.Length)
	}
	return text
}

func describeRetain(c *protocol.Retain) string {
	switch {
	case c.Policy != nil:
		return fmt.Sprintf("set policy %d: %+v", c.Epoch, *c.Policy)
	case c.Requested():
		return fmt.Sprintf("trim before %d", c.Before)
	}
	return fmt.Sprintf("follow policy %d: before %d, clock %d ms, fence %d, floor %d", c.Epoch, c.Before, c.Clock, c.Fence, c.Floor)
}

func (d Value) String() string {
	return d.describe(terminal.Count(d.Commands, "command", "commands")+" in "+terminal.Count(d.Runs, "run", "runs"), ", ")
}

// describe joins the text for the commands, if there are any, with the counts of the other items.
func (d Value) describe(commands, separator string) string {
	if d.Bytes == 0 {
		return "no-op"
	}
	var parts []string
	if d.Runs > 0 {
		parts = append(parts, commands)
	}
	if d.Opens > 0 {
		parts = append(parts, terminal.Count(d.Opens, "session", "sessions")+" opened")
	}
	if d.Changes > 0 {
		parts = append(parts, terminal.Count(d.Changes, "change", "changes")+" of members")
	}
	if d.Trims > 0 {
		parts = append(parts, terminal.Count(d.Trims, "command", "commands")+" to trim")
	}
	if d.Wrong != "" {
		parts = append(parts, "malformed: "+d.Wrong)
	}
	return strings.Join(parts, separator)
}
