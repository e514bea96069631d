package node

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/node/meter"
	"paxos/internal/node/repair"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
)

// integrity finds damage to the store, and repairs it.
type integrity struct {
	passive
	*core
	damage   *repair.Queue
	repairer *repair.Repairer
	upkeep   *upkeep
	checkAt  protocol.Time // when to check the folder again, even without a commit
	rebuilds []time.Time
	unread   bool // the store was storage.Database.Unread at the start
}

// newIntegrity returns the component for a core that has its machine. encode compresses a chunk, in the worker.
func newIntegrity(c *core, damage *repair.Queue, u *upkeep, encode func(dst, raw []byte) []byte) *integrity {
	c.store.DB.SetIndexing(c.o.servesReaders())
	m := c.machine
	config := repair.Config{
		Store: c.store, Queue: damage, Log: c.o.Log, Encode: encode,
		Fetcher: m.RepairFetcher, Out: m.Output(), Peers: m.Peers, Checkpoint: m.ReplaceLog,
		Repaired: c.refeed, // the feed may have stopped at the damage
	}
	if c.o.Images {
		config.Decided = m.MayBeDecided
	}
	if c.store.DB.Unread() {
		config.Rereads = append(config.Rereads, c.rereadLog)
	}
	if m.Founding.Stored().Lost {
		config.Rereads = append(config.Rereads, c.rereadFounding)
	}
	g := &integrity{core: c, damage: damage, repairer: repair.New(config), upkeep: u, unread: c.store.DB.Unread()}
	if c.o.FS == nil {
		g.rebuilds = rebuilds.Times(c.o.DataDir)
	}
	return g
}

// rereadLog is the repair.Reread for the votes.
func (c *core) rereadLog() (finish func(), err error) {
	if !c.store.DB.Unread() { // the recovery has ended without them
		return func() {}, nil
	}
	whole, err := c.store.DB.ReadAgain()
	if whole == nil {
		return nil, err
	}
	return func() {
		if c.machine.RegainVotes(whole) {
			c.o.Log.Info("the log can be read again")
		} else {
			// Only a start undoes a binding. As a disk error, this makes a service manager restart the process, for which a majority may wait.
			c.machine.Output().Fail(fmt.Errorf("the log can be read again, but this process has bound a wiped store meanwhile; restart it: %w", diskread.ErrPassed))
		}
	}, nil
}

// rereadFounding is the repair.Reread for the founding id. The store reports an outage itself.
func (c *core) rereadFounding() (finish func(), _ error) {
	saved, damage := c.store.Notes.Founding()
	switch {
	case diskread.IsBadBlock(damage), vfs.TooManyFiles(damage):
		return nil, nil
	case damage != nil:
		return func() {}, nil
	}
	return func() { c.machine.Founding.Regain(saved) }, nil
}

// checkFolderEvery is the interval between two checks of an idle store's folder, as far as there are turns.
const checkFolderEvery = time.Second

func (g *integrity) tick(now protocol.Time) error {
	if g.machine.Sightings != nil {
		if unsaved := g.machine.Sightings.TakeUnsaved(); unsaved != nil {
			g.upkeep.noteSightings(unsaved)
		}
	}
	if now >= g.checkAt {
		g.checkAt = now.Add(checkFolderEvery)
		g.upkeep.request()
	}
	g.repairer.Turn(now)
	return nil
}

func (g *integrity) deadline() protocol.Time { return g.repairer.Deadline() }

func (g *integrity) stop() { close(g.upkeep.stop) }

// state returns the Integrity of the store. Only the event loop may call it.
func (g *integrity) state(now protocol.Time) meter.Integrity {
	damage := g.damage.State()
	i := meter.Integrity{Recovering: g.machine.Recovering(), Damaged: damage.Damaged}
	i.ScrubbedAt, i.Repairs = g.upkeep.scrubber.Progress()
	if n := len(g.rebuilds); n > 0 {
		i.Repairs += uint64(n)
		i.RebuiltAt = g.rebuilds[n-1]
	}
	switch others := g.machine.Gate.Contradictions(now); {
	case len(others) > 0:
		i.Problem, i.NeedsOperator = contradictionProblem(others, g.machine.HasHistory()), true
	case damage.Hopeless:
		i.Problem = fmt.Sprintf("%s is damaged, and cannot be repaired while the process runs: %s", damage.Stuck.Part, datadir.Rebuild)
		i.NeedsOperator = true
	case i.Recovering && g.unread:
		i.Problem = "a part of the log could not be read, and is kept: waiting for a leader, whom a majority of voters with readable logs must elect; " +
			"check the disks, and start the other voters (docs/reference/recovery.md)"
	case i.Recovering:
		i.Problem = "the log was damaged, and votes may be lost: waiting for a leader that a majority of the other voters has elected; " +
			"start them, or see docs/reference/recovery.md if they are recovering, too"
	case damage.Stuck != nil && damage.Stuck.Kind == storage.PartCheckpoint:
		i.Problem = "the checkpoint is still damaged after it was written again: check the disk, and " + datadir.Rebuild
	case damage.Stuck != nil:
		i.Problem = fmt.Sprintf("%s is damaged, and no peer has supplied a copy: start the other members; if they all run, keep them running, and see docs/reference/recovery.md, A part that no peer has", damage.Stuck.Part)
	}
	if i.Problem != "" {
		i.Problem = g.o.reader().Text(i.Problem)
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
		return fmt.Sprintf("the cluster exists already, with other stores for %s: start them on their own folders, without %s; "+
			"if these are lost, see docs/reference/recovery.md, Wiped stores", names, datadir.Init)
	}
	return fmt.Sprintf("this store knows other stores for %s, so nothing is taken from them: keep this folder, and start them on their own; "+
		"if these are lost, see docs/reference/recovery.md, Wiped stores; if they have the list that you want, move this folder aside, and %s", names, datadir.Rebuild)
}

// logCut logs what the start has left out of the log.
func logCut(logger hclog.Logger, restored *storage.Restored) {
	switch log := restored.Log; {
	case diskread.IsBadBlock(restored.Salvaged):
		logger.Error("a part of the log cannot be read; continuing with the other records", "error", restored.Salvaged, "recovering", restored.Recovering)
	case restored.Salvaged != nil:
		logger.Error("the log is damaged; continuing with its intact records", "error", restored.Salvaged, "recovering", restored.Recovering)
	case log.Torn || log.Cut > 0 && !log.Clean:
		// Without Torn, the bytes are those of an earlier use of the file, or a batch that lacks its first sector.
		logger.Warn("cut the end of the log, which was not closed cleanly", "at", log.End.String(), "incomplete_batch", log.Torn)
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
func (g *integrity) onDamage(d *storage.Damage) {
	if g.damage.Add(d) {
		g.o.Log.Warn("a part of the store is damaged", "part", d.Part.String(), "error", d.Err)
		g.upkeep.scrubber.Hurry()
		g.o.Transport.Wake()
	}
}

// repairWait limits how long a reader waits for a repair.
const repairWait = 5 * time.Second

// readRepaired reads a part of the store, outside the event loop. If the part is damaged, it waits for the
// repair and reads again. The error is a *storage.Damage only if a later read may still succeed.
func (g *integrity) readRepaired(read func() ([]byte, error)) ([]byte, error) {
	data, err := read()
	damage, ok := errors.AsType[*storage.Damage](err)
	if !ok {
		return data, err
	}
	if settled := g.damage.Await(damage.Part); settled != nil {
		select {
		case <-settled:
		case <-time.After(g.o.environment.scheduler.patience(repairWait)):
		case <-g.upkeep.stop:
		}
	}
	switch {
	case g.damage.Hopeless(damage.Part):
		return nil, damage.Err
	case g.damage.Has(damage.Part):
		return nil, damage
	}
	return read()
}

// awaitsRepair reports whether a part is damaged, and its repair may be only a moment away.
func (g *integrity) awaitsRepair() bool {
	damage := g.damage.State()
	return damage.Damaged > 0 && damage.Stuck == nil
}
