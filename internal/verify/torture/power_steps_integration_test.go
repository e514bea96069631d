//go:build integration

package torture

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/datadir"
	"paxos/internal/local/process"
	"paxos/internal/local/servers"
	"paxos/storage"
	"paxos/vfs"
)

var everyFlush = flag.Bool("every-flush", false, "cut the power at each flush of a step, not at a sample")

// rig is a running cluster without clients and without a supervisor. The victim is the member whose power is cut.
type rig struct {
	*run
	t      *testing.T
	victim int
	values int // the list has the numbers from 1 to this
}

// onEachFileSystem runs a test with a new cluster for each file system. The victim is the last member.
func onEachFileSystem(t *testing.T, workload string, test func(*rig)) {
	t.Parallel()
	needPower(t)
	for n, fileSystem := range []string{ext4, xfs} {
		t.Run(fileSystem, func(t *testing.T) {
			t.Parallel()
			g := &rig{run: &run{Options: runOf(t, workload, power), plan: plan{disks: true}}, t: t}
			g.victim = len(membersOf(workload, g.Nodes)) - 1
			if g.Seed = uint64(g.victim + n); writesDirectly(g.Seed) {
				g.Seed += 2 // the same file systems
			}
			_, err := makeFolder(g.Dir)
			ok(t, err)
			t.Cleanup(g.close)
			ok(t, g.build())
			if got := g.disks.fileSystems[g.victim]; got != fileSystem {
				t.Fatalf("the victim has %s", got)
			}
			ok(t, errors.Join(g.supervisor.restartEnded(), within(t.Context(), g.workload.ready)))
			test(g)
		})
	}
}

func (g *rig) store() string { return g.fleet.members[g.victim].spec.Store }

// launch starts a command, which may fail.
func (g *rig) launch(args ...string) *process.Process {
	ok(g.t, os.RemoveAll(g.path("stderr")))
	p, err := g.fleet.Start(process.Spec{Name: args[0], Binary: g.Binary, Args: args, Input: true, Log: g.path("stderr"), Output: g.path("stdout")})
	ok(g.t, err)
	p.ExpectExit()
	return p
}

// startMember starts a member with flags for this start only.
func (g *rig) startMember(i int, flags ...string) *process.Process {
	spec := g.fleet.members[i].spec
	spec.Init = nil // a store that a cut has lost must not be replaced unnoticed
	spec.Args = slices.Concat(spec.Args, flags)
	p, err := g.fleet.Start(spec)
	ok(g.t, err)
	return p
}

func numbers(first, last int) string {
	var text strings.Builder
	for n := first; n <= last; n++ {
		fmt.Fprintln(&text, n)
	}
	return text.String()
}

// submit gives the next values to a command.
func (g *rig) submit(count int, args ...string) {
	p := g.launch(args...)
	_, err := fmt.Fprint(p.Stdin, numbers(g.values+1, g.values+count))
	ok(g.t, errors.Join(err, p.Stdin.Close(), p.Err()))
	g.values += count
}

// fill gives list servers several chunks of values, and returns a backup.
func (g *rig) fill() (backup string) {
	g.submit(10_000, "import", g.servers.cluster.File(), "-", "--journal", g.path("journal"))
	ok(g.t, g.launch("backup", g.servers.cluster.File(), g.path("backup")).Err())
	return g.path("backup")
}

// hasList reports whether the files together have exactly the list.
func (g *rig) hasList(files ...string) bool {
	var all []byte
	for _, file := range files {
		text, _ := os.ReadFile(file) // a missing file has no values
		all = append(all, text...)
	}
	return string(all) == numbers(1, g.values)
}

// await waits for a condition. It fails at once if a member exits.
func (g *rig) await(what string, holds func() bool) {
	g.t.Helper()
	ok(g.t, within(g.t.Context(), func(ctx context.Context) error {
		return g.fleet.Wait(ctx, what, func() (bool, error) { return holds(), nil })
	}))
}

func (g *rig) votes() bool {
	s, err := g.servers.cluster.Status(g.t.Context(), g.victim+1)
	return err == nil && s.Votes() && g.servers.cluster.Ready(g.t.Context(), g.victim+1)
}

// checkServes checks the list of the server at an address.
func (g *rig) checkServes(address string) {
	g.t.Helper()
	g.await("an export", func() bool { return g.launch("export", address).Err() == nil })
	if !g.hasList(g.path("stdout")) {
		g.t.Fatalf("the server at %s has another list", address)
	}
}

// checkRejoins starts the victim, which must vote and have the list.
func (g *rig) checkRejoins(flags ...string) {
	g.t.Helper()
	g.startMember(g.victim, flags...)
	g.await("the vote of the server", g.votes)
	g.checkServes(g.servers.cluster.Address(g.victim + 1))
}

// step is work on the victim's disk that a cut interrupts.
type step struct {
	name   string
	begin  func() *process.Process // the victim is down
	done   func() bool             // nil: the process exits when it is done
	check  func(completed bool)    // after the cut
	others []int                   // members that lose power, too
}

// sampledCuts is the number of cuts within a step, without -every-flush.
const sampledCuts = 2

// sweep cuts the power right after a step, and then repeats the step with cuts that are spread over its flushes.
func (g *rig) sweep(s step) {
	flushes, _ := g.cutAt(s, math.MaxInt16)
	if flushes == 0 {
		g.t.Fatalf("%s syncs nothing", s.name)
	}
	planned := sampledCuts
	if *everyFlush {
		planned = flushes
	}
	const mostLate = 100 // on a busy machine, a step can be complete before the cut
	var cuts, inside int
	for ; cuts < planned || inside == 0 && cuts < planned+mostLate; cuts++ {
		if _, completed := g.cutAt(s, flushes*(cuts%planned+1)/(planned+1)); !completed {
			inside++
		}
	}
	g.t.Logf("%s: %d flushes, %d cuts, %d of them before its end", s.name, flushes, cuts+1, inside)
	if inside == 0 {
		g.t.Errorf("no cut has interrupted %s", s.name)
	}
}

// cutAt cuts the power at the n-th flush of a step, or at its end. It returns the number of flushes until then.
func (g *rig) cutAt(s step, n int) (flushes int, completed bool) {
	t, disk := g.t, g.disks.loops[g.victim]
	defer func() {
		if t.Failed() {
			t.Logf("the cut was at flush %d of %s", flushes, s.name)
		}
	}()
	g.fleet.process(g.victim).Kill()
	p := s.begin()
	first, err := disk.flushes()
	ok(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), startPatience)
	defer cancel()
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for ; s.done != nil && ctx.Err() == nil; sleep(ctx, time.Millisecond) {
			if completed = s.done(); completed {
				cancel()
			}
		}
	})
	ok(t, errors.Join(g.disks.awaitFlushes(ctx, g.victim, n, p), g.fleet.Check()))
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		t.Fatalf("%s does not end", s.name)
	}
	cancel()
	last, err := disk.flushes()
	ok(t, errors.Join(err, g.cutPower(append(s.others, g.victim), p)))
	watcher.Wait()
	flushes = last - first
	if p.ExitCode() >= 0 {
		ok(t, p.Err())
		completed = true
	}
	s.check(completed)
	return flushes, completed
}

// repair runs a command as soon as the change of the members that its first run has requested is complete.
func (g *rig) repair(args []string) (err error) {
	g.await("the end of a change", func() bool {
		err = g.launch(args...).Err()
		return err == nil || !strings.Contains(err.Error(), "change is in progress")
	})
	return err
}

// sweepRepair is sweep for a command that makes a store. As the manual asks, an interrupted one runs again.
func (g *rig) sweepRepair(name, dir string, prepare func() error, check func(), args ...string) {
	args = append(args, "--yes")
	var old storage.Identity // zero without a store
	g.sweep(step{
		name: name,
		begin: func() *process.Process {
			ok(g.t, errors.Join(prepare(), g.disks.sync(g.victim)))
			old, _ = storage.ReadIdentity(dir)
			return g.launch(args...)
		},
		check: func(completed bool) {
			if !completed {
				now, _ := storage.ReadIdentity(dir)
				committed := now.Store != old.Store || datadir.Judge(vfs.OS{}, dir, 0).Interrupted()
				// It may fail if it only finishes the first run, or finds that complete.
				if err := g.repair(args); err != nil && !committed {
					g.t.Fatalf("the second run: %v", err)
				}
				ok(g.t, g.cutPower([]int{g.victim}))
			}
			check()
		},
	})
}

func TestAfterACutABackupOrExportIsWholeOrMissing(t *testing.T) {
	onEachFileSystem(t, Append, func(g *rig) {
		g.fill()
		dir := g.disks.root(g.victim)
		file := filepath.Join(dir, "file")
		sweep := func(whole func() bool, args ...string) {
			g.sweep(step{
				name: args[0],
				begin: func() *process.Process {
					ok(g.t, removeFrom(dir, "file"))
					return g.launch(args...)
				},
				check: func(completed bool) {
					if _, err := os.Stat(file); (completed || err == nil) && !whole() {
						g.t.Fatalf("the file is not whole; completed: %t, stat: %v", completed, err)
					}
				},
			})
		}
		sweep(func() bool { return g.launch("backup", "--verify", file).Err() == nil }, "backup", g.servers.cluster.File(), file)
		sweep(func() bool { return g.hasList(file) }, "export", g.servers.cluster.File(), "--out", file)
	})
}

func TestANewClusterIsMadeDespiteACut(t *testing.T) {
	onEachFileSystem(t, Append, func(g *rig) {
		backup := g.fill()
		g.checkServes(g.servers.cluster.Address(g.victim + 1))
		ok(g.t, g.fleet.Stop())
		addresses, err := servers.FreeAddresses(1)
		ok(g.t, err)
		address := addresses[0]
		ok(g.t, os.WriteFile(g.path("alone"), []byte(address+"\n"), 0o644))
		dir := filepath.Join(g.disks.root(g.victim), "new", "store")
		erase := func() error { return os.RemoveAll(filepath.Dir(dir)) }
		check := func() {
			p, err := g.fleet.Start(process.Spec{
				Name: "the new server", Binary: g.Binary, Log: g.path("server.log"),
				Args: []string{"server", "--cluster", g.path("alone"), "--node", address, "--data-dir", dir},
			})
			ok(g.t, err)
			g.checkServes(address)
			p.Kill()
		}
		g.sweepRepair("restore --new-cluster", dir, erase, check, "restore", backup, dir, "--new-cluster", "--node", address)
		survive := func() error { return errors.Join(erase(), copyStopped(dir, g.store())) }
		g.sweepRepair("repair new-cluster", dir, survive, check, "repair", "new-cluster", dir, "--node", address, "--i-accept-data-loss")
	})
}

func TestAServerGetsANewStoreDespiteACut(t *testing.T) {
	onEachFileSystem(t, Append, func(g *rig) {
		backup := g.fill()
		erase := func() error { return removeFrom(g.store(), "") }
		loseLog := func() error { // and what earlier repairs have left
			return errors.Join(removeFrom(g.store(), datadir.Log), removeFrom(g.store(), datadir.BeforePrefix), removeFrom(g.store(), datadir.Rebuilds))
		}
		repair := func(name string, prepare func() error, args ...string) {
			args = append(args, g.store(), "--cluster", g.servers.cluster.File(), "--node", g.servers.cluster.Address(g.victim+1))
			g.sweepRepair(name, g.store(), prepare, func() { g.checkRejoins() }, args...)
		}
		repair("restore --cluster", erase, "restore", backup)
		repair("repair rebuild", loseLog, "repair", "rebuild")
		repair("repair cut-tail", loseLog, "repair", "cut-tail")
		g.sweep(step{
			name: autoRebuildFlag,
			begin: func() *process.Process {
				ok(g.t, loseLog())
				return g.startMember(g.victim, autoRebuildFlag)
			},
			done:  g.votes,
			check: func(bool) { g.checkRejoins(autoRebuildFlag) },
		})
	})
}

func TestServersFoundAClusterDespiteACut(t *testing.T) {
	onEachFileSystem(t, Append, func(g *rig) {
		others := []int{0, 1}
		startAll := func() *process.Process {
			for _, i := range others {
				g.startMember(i, "--init-all") // each run of the nemesis interrupts --init
			}
			return g.startMember(g.victim, "--init-all")
		}
		g.sweep(step{
			name:   "--init-all",
			others: others,
			begin: func() *process.Process {
				for i, m := range g.fleet.members {
					g.fleet.process(i).Kill()
					ok(g.t, removeFrom(m.spec.Store, ""))
				}
				return startAll()
			},
			done: g.votes,
			check: func(bool) {
				startAll()
				ok(g.t, errors.Join(g.servers.awaitVoters(g.t.Context()), g.fleet.Check()))
			},
		})
	})
}

func TestTheFilesOfALearnerHaveEachValueOnceDespiteACut(t *testing.T) {
	onEachFileSystem(t, Roles, func(g *rig) {
		config := g.workload.(*roleWorkload).cluster.ConfigPath()
		out := g.fleet.members[g.victim].out
		files := []string{out} // the rotated ones come first
		written := func() bool { return g.hasList(files...) }
		submit := func(count int) { g.submit(count, "client", "--id", "1", "--config", config) }
		check := func(bool) {
			g.startMember(g.victim)
			submit(1) // shows that the learner has continued the file
			g.await("each value once", written)
		}
		catchUp := func() *process.Process {
			submit(5000)
			return g.startMember(g.victim)
		}

		// The kernel may write the record of the first values back before these.
		submit(5)
		g.await("the first values", written)
		ok(g.t, errors.Join(runTool(nil, "sync", out+".tail"), g.cutPower([]int{g.victim})))
		check(true)

		g.sweep(step{name: "catching up", begin: catchUp, done: written, check: check})
		g.sweep(step{name: "a rotation", done: written, check: check, begin: func() *process.Process {
			rotated := fmt.Sprintf("%s.%d", out, len(files))
			ok(g.t, os.Rename(out, rotated))
			files = slices.Insert(files, len(files)-1, rotated)
			return catchUp()
		}})

		// Once the store has dropped values, the file has their only copy.
		submit(1)
		g.await("the last value", written)
		ok(g.t, g.launch("trim", "--config", config, "--before", strconv.Itoa(g.values), "--yes").Err())
		g.await("the trim in the learner's store", func() bool {
			const exitTrimmed = 6
			return g.launch("export", g.store(), "--from", "0").ExitCode() == exitTrimmed
		})
		ok(g.t, g.cutPower([]int{g.victim}))
		check(true)
	})
}
