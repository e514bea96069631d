//go:build integration

package torture

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/local/servers"
	"paxos/internal/recovery"
	"paxos/internal/sys/system"
	"paxos/protocol"
	"paxos/storage"
)

var everyFlush = flag.Bool("every-flush", false, "aim a cut at each flush of a step, not at a sample, and also with direct writes")

// rig is a running cluster without clients and without a supervisor. The victim is the member whose power is cut.
type rig struct {
	*run
	t      *testing.T
	victim int
	before int // flushes of the victim's disk before the latest start of a process
	values int // the list has the numbers from 1 to this
}

// onEachFileSystem runs a test with a new cluster for each file system.
func onEachFileSystem(t *testing.T, workload string, test func(*rig)) {
	t.Parallel()
	needPower(t)
	for _, fileSystem := range []string{ext4, xfs} {
		t.Run(fileSystem, func(t *testing.T) { test(newRig(t, workload, fileSystem, cachedWrites)) })
		if *everyFlush {
			t.Run(fileSystem+"-direct", func(t *testing.T) { test(newRig(t, workload, fileSystem, directWrites)) })
		}
	}
}

const (
	cachedWrites = false
	directWrites = true
)

// newRig makes a test parallel, and starts its cluster. The victim is the last member.
func newRig(t *testing.T, workload, fileSystem string, direct bool) *rig {
	t.Parallel()
	needPower(t)
	g := &rig{run: &run{Options: runOf(t, workload, power), plan: plan{disks: true}}, t: t}
	g.victim = len(membersOf(workload, g.Nodes)) - 1
	g.Seed = uint64(g.victim + slices.Index([]string{ext4, xfs}, fileSystem))
	for writesDirectly(g.Seed) != direct {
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
	return g
}

func (g *rig) store() string { return g.fleet.members[g.victim].spec.Store }

// start starts a process with an empty log.
func (g *rig) start(spec process.Spec) *process.Process {
	spec.Init = nil // a store that a cut has lost must not be replaced unnoticed
	var err error
	g.before, err = g.disks.loops[g.victim].flushes()
	ok(g.t, errors.Join(err, os.RemoveAll(spec.Log)))
	p, err := g.fleet.Start(spec)
	ok(g.t, err)
	return p
}

// launch starts a command, which may fail.
func (g *rig) launch(args ...string) *process.Process {
	p := g.start(process.Spec{Name: args[0], Binary: g.Binary, Args: args, Input: true, Log: g.path("stderr"), Output: g.path("stdout")})
	p.ExpectExit()
	return p
}

// startMember starts a member with flags for this start only.
func (g *rig) startMember(i int, flags ...string) *process.Process {
	spec := g.fleet.members[i].spec
	spec.Args = slices.Concat(spec.Args, flags)
	return g.start(spec)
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

// checkServes checks the list of the process at an address or in a folder.
func (g *rig) checkServes(address string) {
	g.t.Helper()
	g.await("an export", func() bool { return g.launch("export", address).Err() == nil })
	if !g.hasList(g.path("stdout")) {
		g.t.Fatalf("%s has another list", address)
	}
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
		at := 1 // the earliest cut that follows some work
		if cuts < planned {
			at += flushes * (cuts + 1) / (planned + 1)
		}
		if _, completed := g.cutAt(s, at); !completed {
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
	first := g.before
	now, err := disk.flushes()
	ok(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), startPatience)
	defer cancel()
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for ; s.done != nil && ctx.Err() == nil; system.Sleep(ctx, time.Millisecond) {
			if completed = s.done(); completed {
				cancel()
			}
		}
	})
	ok(t, errors.Join(g.disks.awaitFlushes(ctx, g.victim, first+n-now, p), g.fleet.Check()))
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

// patient is a process whose store a command makes.
type patient struct {
	dir   string
	start func() *process.Process
	works func() bool   // the process has started
	list  func() string // the argument of `paxos export` for its list
}

// advice matches what a refusal can ask of an operator. A server with --auto-rebuild asks to be added
// if the cut came after the repair had removed the old member, and before it added the new one.
var advice = regexp.MustCompile(`paxos repair|name the right folder|no member at \S+: add it first`)

// tryStart starts a patient, which must either work and have the list, or refuse its store with a remedy.
func (g *rig) tryStart(x patient) (refusal error) {
	p := x.start()
	p.ExpectExit()
	defer p.Kill()
	g.await("a start or a refusal", func() bool { return x.works() || p.Ended() })
	if !p.Ended() {
		g.checkServes(x.list())
		return nil
	}
	if !refusedStore(p) || !advice.MatchString(p.LogTail()) {
		g.t.Fatalf("not a refusal with a remedy: %v", p.Err())
	}
	return p.Err()
}

// storeIn returns the id of the store in a folder, or zero.
func storeIn(dir string) protocol.StoreID {
	identity, _ := storage.ReadIdentity(dir)
	return identity.Store
}

// sweepRepair is sweep for a command that makes a store. After a cut the process starts first, as it does
// under a service manager. Unless the repair is complete, the command runs again, as the manual asks.
func (g *rig) sweepRepair(name string, x patient, prepare func() error, args ...string) {
	args = append(args, "--yes")
	var old protocol.StoreID
	g.sweep(step{
		name: name,
		begin: func() *process.Process {
			ok(g.t, errors.Join(prepare(), g.disks.sync(g.victim)))
			old = storeIn(x.dir)
			return g.launch(args...)
		},
		check: func(completed bool) {
			refusal := g.tryStart(x)
			_, err := os.Stat(filepath.Join(x.dir, datadir.Plan))
			unfinished := err == nil
			if !completed && (refusal != nil || unfinished || storeIn(x.dir) == old) {
				if err := g.repair(args); err != nil && !(unfinished && strings.Contains(err.Error(), recovery.ErrEarlier.Error())) {
					g.t.Fatalf("the second run: %v", err)
				}
				ok(g.t, g.cutPower([]int{g.victim}))
				refusal = g.tryStart(x)
			}
			if ok(g.t, refusal); storeIn(x.dir) == old {
				g.t.Fatal("the folder still has the old store")
			}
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
		server := process.Spec{
			Name: "the new server", Binary: g.Binary, Log: g.path("server.log"),
			Args: []string{"server", "--cluster", g.path("alone"), "--node", address, "--data-dir", dir},
		}
		answers := func(path string) bool {
			answer, err := send(g.t.Context(), http.DefaultClient, http.MethodGet, "http://"+address+path, "")
			return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
		}
		// On the survivor's old store, the server runs, but waits for its lost majority.
		isOld := func() bool { return storeIn(dir) == storeIn(g.store()) }
		x := patient{
			dir:   dir,
			start: func() *process.Process { return g.start(server) },
			works: func() bool { return answers("/readyz") || isOld() && answers("/v1/status") },
			list: func() string {
				if isOld() {
					return dir
				}
				return address
			},
		}
		g.sweepRepair("restore --new-cluster", x, erase, "restore", backup, dir, "--new-cluster", "--node", address)
		survive := func() error { return errors.Join(erase(), copyStopped(dir, g.store())) }
		g.sweepRepair("repair new-cluster", x, survive, "repair", "new-cluster", dir, "--node", address, "--i-accept-data-loss")
	})
}

func TestAServerGetsANewStoreDespiteACut(t *testing.T) {
	onEachFileSystem(t, Append, func(g *rig) {
		backup := g.fill()
		erase := func() error { return removeFrom(g.store(), "") }
		loseLog := func() error { // and what earlier repairs have left
			return errors.Join(removeFrom(g.store(), datadir.Log), removeFrom(g.store(), datadir.BeforePrefix), removeFrom(g.store(), datadir.Rebuilds))
		}
		address := g.servers.cluster.Address(g.victim + 1)
		// Half of the clusters have the flag, as after an installation of the Debian package.
		auto := fmt.Sprintf("%s=%t", autoRebuildFlag, (g.disks.fileSystems[g.victim] == xfs) != g.power.DirectWrites)
		x := patient{
			dir:   g.store(),
			start: func() *process.Process { return g.startMember(g.victim, auto) },
			works: g.votes,
			list:  func() string { return address },
		}
		repair := func(name string, prepare func() error, args ...string) {
			args = append(args, g.store(), "--cluster", g.servers.cluster.File(), "--node", address)
			g.sweepRepair(name, x, prepare, args...)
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
			done: g.votes,
			check: func(bool) {
				g.startMember(g.victim, autoRebuildFlag)
				g.await("the vote of the server", g.votes)
				g.checkServes(address)
			},
		})
	})
}

func TestARoleGetsANewStoreDespiteACut(t *testing.T) {
	onEachFileSystem(t, Roles, func(g *rig) {
		c := g.workload.(*roleWorkload).cluster
		g.submit(1000, "client", "--id", "1", "--config", c.ConfigPath())
		g.await("the values", func() bool { return g.hasList(g.fleet.members[g.victim].out) })
		ok(g.t, g.fleet.Stop()) // so the list can only come from the new store
		dir := filepath.Join(g.disks.root(g.victim), "patient")
		for role, id := range map[protocol.Role]int{protocol.RoleAcceptor: g.Nodes + 1, protocol.RoleLearner: 1} {
			x := patient{
				dir:   dir,
				list:  func() string { return dir },
				start: func() *process.Process { return g.start(c.Spec(role, id, "--data-dir", dir)) },
				works: func() bool { return within(g.t.Context(), c.WaitStarted) == nil },
			}
			loseLog := func() error {
				return errors.Join(os.RemoveAll(dir), copyStopped(dir, c.DataDir(role, 1)), removeFrom(dir, datadir.Log))
			}
			g.sweepRepair("repair rebuild, "+role.String(), x, loseLog, "repair", "rebuild", dir, "--from", g.store(), "--id", strconv.Itoa(id))
		}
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
