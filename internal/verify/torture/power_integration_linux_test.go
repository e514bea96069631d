//go:build integration

package torture

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/internal/datadir"
	"paxos/internal/verify/history"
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

func TestACutCanLoseTheWritesOfALog(t *testing.T) {
	onEachFileSystem(t, Append, func(g *rig) {
		g.await("the vote of the server", g.votes)
		p := g.fleet.process(g.victim)
		ok(g.t, p.Pause())
		descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fdinfo/*", p.Pid()))
		for _, path := range descriptors {
			text, err := os.ReadFile(path)
			ok(g.t, err)
			var position, flags int
			_, err = fmt.Sscanf(string(text), "pos: %d\nflags: %o", &position, &flags)
			if ok(g.t, err); flags&syscall.O_DIRECT != 0 && flags&syscall.O_ACCMODE != syscall.O_RDONLY {
				g.t.Errorf("%s bypasses the page cache", path)
			}
		}
		if len(descriptors) == 0 {
			g.t.Error("the server has no open file")
		}
	})
}

// loopsBelow counts the loop devices whose images are below a folder. A device stays while it is mounted anywhere.
func loopsBelow(dir string) (count int) {
	devices, _ := filepath.Glob("/sys/block/loop*/loop/backing_file")
	for _, device := range devices {
		if image, _ := os.ReadFile(device); strings.HasPrefix(string(image), dir+"/") {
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
	for _, signal := range []os.Signal{os.Interrupt, os.Kill} {
		o := runOf(t, Append)
		cmd := exec.CommandContext(t.Context(), o.Binary, "torture", "--nemesis", power, "--nemesis-interval", "10ms", "--dir", o.Dir)
		ok(t, cmd.Start())
		awaitLoops(t, o.Dir, o.Nodes)
		hasLog := func(context.Context) error {
			if segments, _ := filepath.Glob(filepath.Join(o.Dir, clusterFolder, "server-1", datadir.Log, "*.wal")); segments == nil {
				return os.ErrNotExist
			}
			return nil
		}
		ok(t, retry(t.Context(), hasLog))
		ok(t, cmd.Process.Signal(signal))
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
