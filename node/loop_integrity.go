package node

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"paxos/internal/fetch"
	"paxos/list"
	"paxos/node/internal/repair"
	"paxos/protocol"
	"paxos/storage"
)

// Integrity describes the damage to a process's store, and its repair.
type Integrity struct {
	// Recovering is set while the process may have lost votes, and takes no part in elections.
	Recovering bool
	// Damaged is the number of parts that wait for a repair: chunks, images, and the checkpoint.
	Damaged int
	// Repairs is the number of parts that were repaired in the life of the store.
	Repairs uint64
	// ScrubbedAt is when the scrubber last ended a full pass; zero if it never has.
	ScrubbedAt time.Time
	// Problem describes what the process waits for, and the way out; empty if there is nothing.
	Problem string
	// NeedsOperator is set if the Problem cannot end by itself.
	NeedsOperator bool
}

// integrity returns the Integrity of the store. Only the event loop may call it.
func (r *runner) integrity(now protocol.Time) Integrity {
	damage := r.damage.State()
	i := Integrity{Recovering: r.machine.recovering(), Damaged: damage.Damaged}
	i.ScrubbedAt, i.Repairs = r.upkeep.scrubber.Progress()
	switch others := r.machine.contradictions(now); {
	case len(others) > 0:
		i.Problem, i.NeedsOperator = contradictionProblem(others, r.machine.hasHistory()), true
	case damage.Hopeless:
		i.Problem = fmt.Sprintf("%s is damaged, and cannot be repaired while the process runs: rebuild the store (docs/recovery.md)", damage.Stuck.Part)
		i.NeedsOperator = true
	case i.Recovering:
		i.Problem = "the log was damaged, and votes may be lost: waiting for a leader that a majority of the other voters has elected; " +
			"start them, or see docs/recovery.md if they are recovering, too"
	case damage.Stuck != nil && damage.Stuck.Kind == storage.PartCheckpoint:
		i.Problem = "the checkpoint is still damaged after it was written again: check the disk, and rebuild the store (docs/recovery.md)"
	case damage.Stuck != nil:
		i.Problem = fmt.Sprintf("%s is damaged, and no peer has supplied a copy: start the other members, or restore a backup (docs/recovery.md)", damage.Stuck.Part)
	}
	return i
}

// contradictionProblem describes members that two processes know by different stores.
func contradictionProblem(members []protocol.NodeID, hasHistory bool) string {
	names := "member "
	if len(members) > 1 {
		names = "members "
	}
	names += strings.ReplaceAll(strings.Trim(fmt.Sprint(members), "[]"), " ", ", ")
	if !hasHistory {
		return fmt.Sprintf("the cluster exists already, with other stores for %s: start them on their own folders, without --init; "+
			"if these are lost, see docs/recovery.md, Wiped stores", names)
	}
	return fmt.Sprintf("this store knows other stores for %s, so nothing is taken from them: keep this folder, and start them on their own; "+
		"if these are lost, see docs/recovery.md, Wiped stores", names)
}

// logIntegrity logs a problem when it begins, and when it has ended.
func (r *runner) logIntegrity(now protocol.Time) {
	i := r.integrity(now)
	switch before := r.logged.problem; {
	case i.Problem == before:
	case i.NeedsOperator:
		r.Log.Error("the store needs an operator", "problem", i.Problem)
	case i.Problem != "":
		r.Log.Warn("the store waits for its peers", "problem", i.Problem)
	default:
		r.Log.Info("the store's problem has ended")
	}
	r.logged.problem = i.Problem
}

// logCut logs what the start has left out of the log.
func (r *runner) logCut(restored *storage.Restored) {
	switch log := restored.Log; {
	case restored.Salvaged != nil:
		r.Log.Error("the log is damaged; continuing with its intact records", "error", restored.Salvaged, "recovering", restored.Recovering)
	case log.Torn || log.Cut > 0 && !log.Clean:
		// Without Torn, the bytes are those of an earlier use of the file, or a batch that lacks its first sector.
		r.Log.Warn("cut the end of the log, which was not closed cleanly", "at", log.End.String(), "incomplete_batch", log.Torn)
	}
}

// maySalvage reports whether a process whose log is damaged can recover without an
// operator. An acceptor can if the other voters are a majority without it.
func (o *Options) maySalvage(head []byte) bool {
	if !o.Self.Role.Votes() {
		return true // a lost round does no harm, because a ballot also has the incarnation (rule 3)
	}
	state, err := list.RestoreState(head, listOptions(*o))
	if err != nil {
		return false
	}
	voters := state.Members().Voters
	if protocol.HasMember(voters, o.Self.ID) {
		return len(voters) >= 3
	}
	return len(voters) >= 2 // it may have become the third
}

// onDamage is storage.Options.OnDamage. Any goroutine may call it.
func (r *runner) onDamage(d *storage.Damage) {
	if r.damage.Add(d) {
		r.Log.Warn("a part of the store is damaged", "part", d.Part.String(), "error", d.Err)
		r.upkeep.scrubber.Hurry()
		r.Transport.Wake()
	}
}

func (r *runner) newRepairer() *repair.Repairer {
	m := r.machine
	m.repairFetcher = fetch.NewFetcher(r.fetcherConfig())
	c := repair.Config{
		Store: r.store, Queue: &r.damage, Log: r.Log, Fetcher: m.repairFetcher, Out: &m.out, Encode: r.worker.encode,
		Peers: func() []protocol.Peer {
			members := m.List.Members()
			return m.peers(&members)
		},
		Checkpoint: m.replaceLog,
		Repaired: func() {
			if r.feed != nil {
				r.feed.restored(m.List) // it may have stopped at the damage
			}
		},
	}
	if r.Images {
		c.Decided = m.mayBeDecided
	}
	return repair.New(c)
}

// repairWait limits how long a reader waits for a repair.
const repairWait = 5 * time.Second

// readRepaired reads a part of the store, outside the event loop. If the part is damaged, it waits for the
// repair and reads again. The error is a *storage.Damage only if a later read may still succeed.
func (r *runner) readRepaired(read func() ([]byte, error)) ([]byte, error) {
	data, err := read()
	damage, ok := errors.AsType[*storage.Damage](err)
	if !ok {
		return data, err
	}
	if settled := r.damage.Await(damage.Part); settled != nil && !r.environment.inline {
		select {
		case <-settled:
		case <-time.After(repairWait):
		case <-r.upkeep.stop:
		}
	}
	switch {
	case r.damage.Hopeless(damage.Part):
		return nil, damage.Err
	case r.damage.Has(damage.Part):
		return nil, damage
	}
	return read()
}

// awaitsRepair reports whether a part is damaged, and its repair may be only a moment away.
func (r *runner) awaitsRepair() bool {
	damage := r.damage.State()
	return damage.Damaged > 0 && damage.Stuck == nil
}
