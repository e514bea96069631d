package inspect

import (
	"errors"
	"fmt"
	"sort"

	"paxos/internal/sys/terminal"
	"paxos/list"
	"paxos/protocol"
	"paxos/vfs"
	"paxos/wal"
)

// applyLearned sets s.Known.
func (f *Folder) applyLearned(s *State) {
	s.Known = s.List
	if len(s.Restored.Learned) == 0 || s.List.Applied() != s.Saved.Applied { // Verify reports a mismatch
		return
	}
	known, _, _ := list.RestoreAny(s.Restored.Head) // List is from the same head
	for _, d := range s.Restored.Learned {
		var effects protocol.Effects
		if known.Apply(d.Instance, d.Value, &effects); effects.Unknown != nil {
			return // the list would be wrong; Unknown reports it
		}
	}
	s.Known = known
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
	case f.Running():
		return ProcessRunning
	case f.inUse():
		return ProcessSilent
	case f.hasSocket:
		return ProcessKilled
	case s.logDamaged: // a clean close before the damage is that of an earlier run
		return ProcessAbsent
	case s.Restored.Log.Clean:
		return ProcessStopped
	}
	return ProcessUnclean
}

// Unknown returns the reasons why the node may have acknowledged or printed
// more than the store shows to be decided, other than damage. Each is a sentence for people.
func (f *Folder) Unknown() (reasons []string) {
	s := f.State()
	if s.Known != nil && s.Known.Applied() < s.Decided() {
		reasons = append(reasons, fmt.Sprintf("this program cannot apply the decisions after instance %s; use the version that wrote them", s.Known.Applied()))
	}
	if votes := s.OpenVotes(); len(votes) > 0 {
		reasons = append(reasons, fmt.Sprintf("votes for %s from %s on are not included: this store does not show whether they are decided, but 'paxos inspect instance' on a majority does",
			terminal.Count(len(votes), "instance", "instances"), votes[0].Instance))
	}
	switch {
	case f.host != nil && f.host.applied > s.Decided():
		reasons = append(reasons, fmt.Sprintf("the process has applied instance %s, but its disk has only reached %s", f.host.applied, s.Decided()))
	case f.host != nil, s.Restored.Log.Clean && !f.hasSocket:
	case f.usedByOther():
		reasons = append(reasons, "the process cannot be asked: what it has learned last may be missing")
	case errors.Is(wal.CheckUnlinked(vfs.OS{}, f.logDir()), wal.ErrLinked):
		reasons = append(reasons, "the host has not replayed its journal: the newest records may be missing")
	default:
		reasons = append(reasons, "the process was not stopped cleanly: what it has learned last may be missing")
	}
	return reasons
}
