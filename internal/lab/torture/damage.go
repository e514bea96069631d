package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/local/servers"
	"paxos/internal/sys/system"
	"paxos/storage"
	"paxos/vfs"
)

// DamageRounds counts how the rounds of the nemesis damage ended.
type DamageRounds struct {
	// Harmless rounds changed bytes that the server did not need, or that it overwrote anyway.
	Harmless int `json:"damage_harmless"`
	// Healed rounds are those in which the server reported the damage, and repaired it unattended.
	Healed int `json:"damage_healed"`
	// Rebuilt rounds are those in which the server replaced its store unattended.
	Rebuilt int `json:"damage_rebuilt"`
	// Operator rounds needed `paxos repair rebuild`: the server exited with 3 or 5, or its status had
	// needs_operator. Causes has the damage and the server's report for each.
	Operator int      `json:"damage_operator"`
	Causes   []string `json:"damage_causes,omitempty"`
}

// add counts a round, and returns its outcome as text. what describes the damage, cause is
// why the server needs an operator, if it does, and log is what it has logged in the round.
func (d *DamageRounds) add(what, cause, log string) string {
	switch {
	case cause != "":
		d.Operator++
		d.Causes = append(d.Causes, what+": "+cause)
		return "needed an operator: " + cause
	case strings.Contains(log, "rebuilding the store"):
		d.Rebuilt++
		return "rebuilt unattended"
	case strings.Contains(log, " is damaged"): // a repair can begin and end between two requests for the status
		d.Healed++
		return "healed unattended"
	}
	d.Harmless++
	return "harmless"
}

func (d *DamageRounds) text() string {
	text := fmt.Sprintf("Rounds of damage: %d; %d harmless, %d healed unattended, %d rebuilt unattended, %d needed an operator.\n",
		d.Harmless+d.Healed+d.Rebuilt+d.Operator, d.Harmless, d.Healed, d.Rebuilt, d.Operator)
	for _, cause := range d.Causes {
		text += "  " + cause + "\n"
	}
	return text
}

// damageStore is a round that damages the store of one server, which it first kills, stops or leaves running.
// blocks.go chooses the place and the kind of the damage.
//
// With this nemesis the clients append strings of paddedBytes instead of numbers. Chunks of such values stay in
// the log, except those that span a restart, so both the log and the database have old chunks to damage.
func damageStore(ctx context.Context, w *world, r *rand.Rand) (what string, err error) {
	i := r.IntN(len(w.fleet.members))
	m := w.fleet.members[i]
	if err := w.servers.awaitVoters(ctx); err != nil {
		return "before the damage", err
	}
	defer w.supervisor.lend(i)()
	earlier, err := os.ReadFile(m.spec.Log)
	if err != nil {
		return "before the damage", err
	}
	p, running := w.fleet.process(i), false
	switch r.IntN(5) {
	case 0:
		what, running = m.name+" left running", true
		// The pause keeps the server from writing to a block between its read and its change.
		err = p.Pause()
	case 1:
		what, err = m.name+" stopped", p.Stop()
	default:
		what = m.name + " killed"
		p.Kill()
	}
	if err != nil {
		return what, err
	}
	// The servers have --auto-rebuild unless the run includes wipe-majority or operator, which check the exit codes
	// and the commands that the flag replaces. Only with the flag is a volume wiped, or a start interrupted.
	auto := w.servers.autoRebuilds()
	change := "wiped its volume"
	if auto && r.IntN(wipeOneIn) == 0 {
		err = w.wipeVolume(i)
	} else {
		change, err = damageBlock(m.spec.Store, running, r)
	}
	if what += ", " + change; err != nil {
		return what, err
	}
	if err := w.disks.sync(i); err != nil {
		return what, err
	}
	if auto && !running && (r.IntN(2) == 0 || w.power != nil) {
		how, err := w.interruptStart(ctx, i, r)
		if what += ", " + how + " while it started"; err != nil {
			return what, err
		}
	}
	watch := &repairWatch{world: w, member: i, auto: auto, scrubbedAt: time.Now()}
	if err := watch.run(ctx, running); err != nil {
		return what, err
	}
	log, err := os.ReadFile(m.spec.Log)
	if err != nil {
		return what, err
	}
	if w.outcomes == nil {
		w.outcomes = new(DamageRounds)
	}
	what += ": " + w.outcomes.add(what, watch.cause, string(log[len(earlier):]))
	switch {
	case watch.cause != "" && auto:
		return what, fmt.Errorf("the server has ended despite %s", autoRebuildFlag)
	case watch.cause != "":
		return what, w.rebuild(ctx, i)
	case auto:
		return what, w.forgetRebuilds(ctx, m.spec.Store)
	}
	return what, nil
}

const (
	// wipeOneIn is the number of rounds of which one wipes the volume, on average.
	wipeOneIn = 10
	// rebuildTime is about as long as a start with a rebuild takes.
	rebuildTime = 200 * time.Millisecond
)

// wipeVolume deletes the store of a member that is paused or has ended.
func (w *world) wipeVolume(i int) error {
	store := w.fleet.members[i].spec.Store
	if w.disks != nil { // the link stays, or the next store would not be on the member's disk
		return removeFrom(store, "")
	}
	return errors.Join(os.Rename(store, store+asideSuffix), os.RemoveAll(store+asideSuffix))
}

// interruptStart starts a lent member, and kills it or cuts its power while it may be rebuilding its store.
func (w *world) interruptStart(ctx context.Context, i int, r *rand.Rand) (how string, err error) {
	if err := w.fleet.start(i); err != nil {
		return "failed", err
	}
	p := w.fleet.process(i)
	if w.power == nil {
		system.Sleep(ctx, time.Duration(r.Int64N(int64(rebuildTime))))
		process.KillTogether(p)() // unlike Kill, it does not excuse an earlier exit
		return "killed again", p.Unexpected()
	}
	err = errors.Join(w.disks.aim(ctx, r, i, repairFlushes, p), w.cutPower([]int{i}))
	if isRebuilding(p.Store) {
		w.power.InRepairs++
	}
	return "lost power", errors.Join(err, p.Unexpected())
}

// isRebuilding reports whether an automatic rebuild has begun in a folder, and has yet to create the new store or delete the old one.
func isRebuilding(store string) bool {
	identity, err := storage.ReadIdentity(store)
	return datadir.HadStore(store) && (err != nil || datadir.Judge(vfs.OS{}, store, identity.Store).Err != nil || rebuilds.HasSpares(store))
}

// forgetRebuilds waits until a server has deleted its old store, and resets its limit of rebuilds. A run has the damage of many years.
func (w *world) forgetRebuilds(ctx context.Context, store string) error {
	if err := w.servers.awaitVoters(ctx); err != nil {
		return err
	}
	err := retry(ctx, func(context.Context) error {
		if rebuilds.HasSpares(store) {
			return errors.New("the server votes, but keeps its old store")
		}
		return nil
	})
	if err != nil {
		return err
	}
	return removeFrom(store, datadir.Rebuilds)
}

// repairWatch follows a damaged server until it is whole or needs an operator.
type repairWatch struct {
	*world
	member int
	auto   bool // the server rebuilds its store by itself

	scrubbedAt time.Time // of the damage, then of the end of the last pass
	passes     int       // of the scrubber, that have ended in its process after the damage
	cause      string    // why it needs an operator; empty if it does not
}

// surePasses is the number of passes after which the scrubber has read every part
// of a damaged store. The first pass may have begun before the damage.
const surePasses = 2

// run resumes or starts the server, and returns when its store is whole or p.cause is set.
func (p *repairWatch) run(ctx context.Context, running bool) (err error) {
	passes := 1
	if running {
		passes, err = surePasses, p.fleet.process(p.member).Resume()
	} else {
		err = p.fleet.start(p.member)
	}
	if err != nil {
		return err
	}
	// The server's own report would be the same if its scrubber were blind, so its files are verified
	// too. It gets a second try, for a pass that was not complete and for parts that only a start reads.
	var damage error
	for range 2 {
		if err := p.await(ctx, passes); err != nil || p.cause != "" {
			return err
		}
		p.fleet.process(p.member).Kill() // a running store is verified slowly, to spare its server
		damage = p.command(ctx, p.member, "inspect", "verify", p.fleet.members[p.member].spec.Store)
		p.passes, passes = 0, surePasses
		if err := p.fleet.start(p.member); err != nil {
			return err
		}
		if damage == nil {
			return p.await(ctx, 0)
		}
	}
	return fmt.Errorf("the server reports no damage after a start and %d passes of its scrubber, but: %w", surePasses, damage)
}

// await waits until the server reports a whole store after a number of passes, or p.cause is set.
func (p *repairWatch) await(ctx context.Context, passes int) error {
	server, id := p.fleet.process(p.member), p.fleet.members[p.member].id
	err := retry(ctx, func(ctx context.Context) error {
		if server.Ended() {
			return nil
		}
		s, err := p.servers.cluster.Status(ctx, id)
		if err != nil {
			return err
		}
		if whole := p.note(s.Integrity); p.cause == "" && !(whole && p.passes >= passes && p.servers.cluster.Ready(ctx, id)) {
			return fmt.Errorf("its status has %+v", s.Integrity)
		}
		return nil
	})
	switch {
	case err != nil:
		return fmt.Errorf("the server is not whole and ready, and does not ask for an operator: %w", err)
	case !server.Ended():
		return nil
	case !refusedStore(server):
		return fmt.Errorf("the server ended without reporting damage: %w", server.Unexpected())
	}
	log := server.LogTail()
	p.cause = fmt.Sprintf("exit code %d: %s", server.ExitCode(), log[strings.LastIndexByte(log, '\n')+1:])
	return nil
}

// note records a report of the server, and returns whether the server knows of no damage.
func (p *repairWatch) note(s servers.Integrity) (whole bool) {
	if s.ScrubbedAt.After(p.scrubbedAt) {
		p.scrubbedAt = s.ScrubbedAt
		p.passes++
	}
	if s.NeedsOperator && !p.auto {
		p.cause = "its status: " + s.Problem
	}
	return !s.Recovering && s.Damaged == 0 && s.Problem == ""
}

// refusedStore waits for the end of a process, and reports whether it ended because of its store.
func refusedStore(p *process.Process) bool {
	return p.ExitCode() == exitRefused || p.ExitCode() == exitCorrupt
}

// rebuild does what docs/reference/recovery.md asks of an operator, for a lent member.
func (w *world) rebuild(ctx context.Context, i int) error {
	m, c := w.fleet.members[i], w.servers.cluster
	w.fleet.process(i).Kill()
	if err := w.command(ctx, i, "repair", "rebuild", m.spec.Store, "--cluster", c.File(), "--node", c.Address(m.id), "--yes"); err != nil {
		return err
	}
	if err := w.fleet.start(i); err != nil {
		return err
	}
	if err := w.servers.awaitVoters(ctx); err != nil {
		return err
	}
	return removeFrom(m.spec.Store, datadir.BeforePrefix)
}

// command runs a command of paxos in the network of member i. An error has the command's output.
func (w *world) command(ctx context.Context, i int, args ...string) error {
	member := w.fleet.members[i].spec
	spec := process.Spec{
		Name: "paxos " + strings.Join(args, " "), Binary: member.Binary, Args: args, Within: member.Within,
		Log: member.Store + ".err", Output: member.Store + ".out", Task: true,
	}
	p, err := w.fleet.Start(spec)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, finalPatience)
	defer cancel()
	defer context.AfterFunc(ctx, p.Kill)()
	p.ExpectExit() // a failure is reported here, not by the next wait of the fleet
	if err := p.Err(); err != nil {
		out, _ := os.ReadFile(spec.Output) // only for the message
		return fmt.Errorf("%w\n%.2000s", err, out)
	}
	return nil
}

// awaitVoters waits until every server is ready and votes.
func (w *serverWorkload) awaitVoters(ctx context.Context) error {
	return eventually(ctx, "not all servers vote", func(ctx context.Context) error {
		for _, m := range w.members {
			s, err := w.cluster.Status(ctx, m.id)
			if err != nil {
				return err
			}
			if !s.Votes() || s.Integrity.Recovering || !w.cluster.Ready(ctx, m.id) {
				return fmt.Errorf("%s is not a ready voter: %+v", m.name, s)
			}
		}
		return nil
	})
}
