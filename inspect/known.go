package inspect

import (
	"errors"
	"fmt"
	"slices"
	"sort"

	"paxos/internal/sys/terminal"
	"paxos/list"
	"paxos/protocol"
	"paxos/vfs"
	"paxos/wal"
)

// applyLearned sets s.Known, and adds the votes that are decisions to s.Restored.Learned.
func (f *Folder) applyLearned(s *State) {
	s.Known = s.List
	nothingNew := len(s.Restored.Learned) == 0 && !f.decidesAlone(s.List)
	if nothingNew || s.List.Applied() != s.Saved.Applied { // Verify reports a mismatch
		return
	}
	known, _, _ := list.RestoreAny(s.Restored.Head) // List is from the same head
	for n := 0; ; n++ {
		// The only voter acknowledges a value when its vote is durable, and records the decision later.
		if open := s.OpenVotes(); n == len(s.Restored.Learned) && len(open) > 0 && open[0].Instance == s.Decided()+1 && f.decidesAlone(known) {
			s.Restored.Learned = append(s.Restored.Learned, protocol.Decision{Instance: open[0].Instance, Value: open[0].Value})
		}
		if n == len(s.Restored.Learned) {
			break
		}
		var effects protocol.Effects
		d := s.Restored.Learned[n]
		if known.Apply(d.Instance, d.Value, &effects); effects.Unknown != nil {
			f.report(Finding{File: f.logDir(), Offset: -1, Detail: fmt.Sprintf("this program cannot apply the decision of instance %s; use the version that wrote it", d.Instance)})
			return // the list would be wrong
		}
	}
	s.Known = known
}

// decidesAlone reports whether this store is the only voter for the instance after a list.
// The list has every change of the members that can govern that instance (rule 13).
func (f *Folder) decidesAlone(l *list.State) bool {
	members := l.Members()
	membership, err := members.Membership()
	if err != nil { // the list does not know its members
		return false
	}
	voters, _ := membership.At(l.Applied() + 1)
	return f.first.identity.Role.Votes() && voters.Size() == 1 && voters.Contains(f.first.identity.ID)
}

// Decided returns the last instance that the store knows to be decided.
func (s *State) Decided() protocol.Instance {
	return s.Saved.Applied + protocol.Instance(len(s.Restored.Learned))
}

// OpenVotes returns the votes for the instances after Decided.
func (s *State) OpenVotes() []protocol.Vote {
	votes := s.Restored.Votes
	return votes[sort.Search(len(votes), func(n int) bool { return votes[n].Instance > s.Decided() }):]
}

// Process is what a folder shows of the process that has used it last.
type Process string

// The results of Folder.Process.
const (
	ProcessRunning Process = "running"
	ProcessSilent  Process = "running, no answer"
	ProcessStopped Process = "stopped cleanly"
	ProcessKilled  Process = "killed"              // or it has crashed, or lost power
	ProcessUnclean Process = "not stopped cleanly" // it has failed, or the folder was copied without its socket
	ProcessAbsent  Process = "not running"         // damage hides how it has ended
)

// Process returns whether the folder's process runs, or how it has ended.
func (f *Folder) Process() Process {
	switch s := f.State(); {
	case f.running():
		return ProcessRunning
	case f.first.inUse():
		return ProcessSilent
	case f.first.hasSocket:
		return ProcessKilled
	case s.logDamaged: // a clean close before the damage is that of an earlier run
		return ProcessAbsent
	case s.Restored.Log.Clean:
		return ProcessStopped
	}
	return ProcessUnclean
}

// CheckEnd returns an error if the list may lack its last values because the store is damaged, or has lost
// votes. A torn last batch is no damage: it was never acknowledged.
func (f *Folder) CheckEnd() error {
	lost := f.lostVotes() // it reads the State, and so finds the damage
	if found := slices.Concat(f.damage, lost); len(found) > 0 {
		return fmt.Errorf("later values may be missing: %s", found[0])
	}
	return nil
}

// Unknown returns the reasons why the node may have acknowledged or printed
// more than the store shows to be decided, other than damage. Each is a sentence for people.
func (f *Folder) Unknown() (reasons []string) {
	s := f.State()
	if votes := s.OpenVotes(); len(votes) > 0 {
		reasons = append(reasons, fmt.Sprintf("votes for %s from %s on are not included: this store does not show whether they are decided. "+
			"They may have acknowledged values, which the running cluster has, and 'paxos inspect instance %[2]s DIR...' shows on a majority",
			terminal.Count(len(votes), "instance", "instances"), votes[0].Instance))
	}
	switch {
	case f.first.host != nil && f.first.host.applied > s.Decided():
		reasons = append(reasons, fmt.Sprintf("the process has applied instance %s, but its disk has only reached %s", f.first.host.applied, s.Decided()))
	case f.first.host != nil, s.Restored.Log.Clean && !f.first.hasSocket:
	case f.first.usedByOther():
		reasons = append(reasons, "the process cannot be asked: what it has learned last may be missing")
	case errors.Is(wal.CheckUnlinked(vfs.OS{}, f.logDir()), wal.ErrLinked):
		reasons = append(reasons, "the host has not replayed its journal: the newest records may be missing")
	case s.Known != nil && f.decidesAlone(s.Known): // it has learned nothing but its votes
	default:
		reasons = append(reasons, "the process was not stopped cleanly: what it has learned last may be missing")
	}
	return reasons
}
