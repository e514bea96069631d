//go:build integration

package torture

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/fault"
	"paxos/internal/lab/history"
	"paxos/internal/lab/testutil/ensure"
)

func TestClustersSurvivePowerCuts(t *testing.T) {
	t.Parallel()
	needPower(t)
	for _, workload := range []string{Append, Roles} {
		t.Run(workload, func(t *testing.T) {
			t.Parallel()
			o := runOf(t, workload, power)
			o.TimeLimit = time.Second
			passesWith(t, o, func(r *run) bool { return r.recorder.Counts()[history.OK] > 0 && r.power.Cuts > 4 })
		})
	}
}

func TestRepairsSurvivePowerCuts(t *testing.T) {
	t.Parallel()
	needPower(t)
	for nemesis, acted := range map[string]func(*run) bool{
		fault.Damage: func(r *run) bool { return r.outcomes != nil },
		operatorName: func(r *run) bool { return r.result.Succeeded > 0 },
	} {
		t.Run(nemesis, func(t *testing.T) {
			t.Parallel()
			o := operatorRun(t, Append)
			o.Nemeses = []string{power, nemesis}
			o.Rounds = 2
			passesWith(t, o, func(r *run) bool { return r.recorder.Counts()[history.OK] > 0 && r.power.Cuts > 1 && acted(r) })
		})
	}
}

func TestTheVerdictStatesHowTheLogsWrite(t *testing.T) {
	t.Parallel()
	for _, allowed := range []bool{cachedWrites, directWrites} {
		t.Run(fmt.Sprint(allowed), func(t *testing.T) {
			g := newRig(t, Append, ext4, allowed)
			g.await("the vote of the server", g.votes)
			p := g.fleet.process(g.victim)
			ok(t, p.Pause())
			descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fdinfo/*", p.Pid()))
			direct := slices.ContainsFunc(descriptors, func(path string) bool {
				text, err := os.ReadFile(path)
				ok(t, err)
				var position, flags int
				_, err = fmt.Sscanf(string(text), "pos: %d\nflags: %o", &position, &flags)
				ok(t, err)
				return flags&syscall.O_DIRECT != 0 && flags&syscall.O_ACCMODE != syscall.O_RDONLY
			})
			if direct != g.power.DirectWrites || direct && !allowed || len(descriptors) == 0 {
				t.Errorf("O_DIRECT among %d files: %t. %s", len(descriptors), direct, g.power.text())
			}
		})
	}
}

func TestACutHidesNoFailure(t *testing.T) {
	g := newRig(t, Append, ext4, cachedWrites)
	fails := func(check string, err error) {
		t.Helper()
		if c, is := errors.AsType[*checked](err); !is || c.name != check {
			t.Errorf("%v, want a failure of the check %s", err, check)
		}
	}
	for i, m := range g.fleet.members {
		g.fleet.process(i).Kill()
		ok(t, removeFrom(m.spec.Store, ""))
		g.fleet.install(i, "/bin/false", nil)
	}
	// On a busy machine, the cut can come before the exit.
	if _, err := g.interruptStart(t.Context(), g.victim, seeded(1)); err == nil && g.fleet.process(g.victim).ExitCode() >= 0 {
		t.Error("an exit during a start has passed as a cut")
	}
	fails(checkFounding, g.awaitFounding(t.Context()))
	_, _, err := losePower(t.Context(), &g.world, seeded(1))
	fails(checkProcesses, err)
}

// loopsBelow counts the loop devices whose images are below a folder. A device stays while it is mounted anywhere.
func loopsBelow(dir string) (count int) {
	devices, _ := filepath.Glob("/sys/block/loop*/loop/backing_file")
	for _, device := range devices {
		if image, _ := os.ReadFile(device); strings.Contains(string(image), belowTemp(dir)+"/") {
			count++
		}
	}
	return count
}

func awaitLoops(t *testing.T, dir string, want int) {
	t.Helper()
	ok(t, retry(t.Context(), func(context.Context) error {
		if got := loopsBelow(dir); got != want {
			return fmt.Errorf("%d loop devices, want %d", got, want)
		}
		return nil
	}))
}

func TestASignalLeavesNoLoopDevice(t *testing.T) {
	t.Parallel()
	needPower(t)
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		o := runOf(t, Append)
		cmd := ensure.Tied(t, exec.CommandContext(t.Context(), o.Binary, "torture", "--nemesis", power, "--nemesis-interval", "10ms", "--dir", o.Dir))
		ok(t, cmd.Start())
		awaitLoops(t, o.Dir, o.Nodes)
		hasLog := func(context.Context) error {
			if segments, _ := filepath.Glob(filepath.Join(o.Dir, clusterFolder, "server-1", datadir.Log, "*.wal")); segments == nil {
				return os.ErrNotExist
			}
			return nil
		}
		ok(t, retry(t.Context(), hasLog))
		ok(t, syscall.Kill(-cmd.SysProcAttr.Pgid, signal)) // to its group, as from a terminal
		if cmd.Wait() == nil {
			t.Errorf("%s: exit code 0", signal)
		}
		awaitLoops(t, o.Dir, 0)
		if images, _ := os.ReadDir(filepath.Join(o.Dir, disksFolder)); len(images) > 0 {
			t.Errorf("%s leaves %v", signal, images)
		}
		if _, err := os.Stat(filepath.Join(o.Dir, clusterFolder, "server-1", datadir.Lock)); signal == os.Interrupt && err != nil {
			t.Errorf("the store was not kept: %v", err)
		}
	}
}

func TestAFailedSetUpLeavesNoLoopDevice(t *testing.T) {
	needPower(t)
	dir := t.TempDir()
	if _, err := newDisks(filepath.Join(dir, disksFolder), ext4, "unknown"); err == nil {
		t.Fatal("no error")
	}
	awaitLoops(t, dir, 0)
}

func TestWithoutMkfsTheErrorNamesThePackages(t *testing.T) {
	needPower(t)
	t.Setenv("PATH", t.TempDir())
	if _, err := loopFileSystems(); err == nil || !strings.Contains(err.Error(), "e2fsprogs xfsprogs") {
		t.Error(err)
	}
}
