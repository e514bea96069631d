package measure

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"paxos/internal/lab/local/process"
	"paxos/internal/lab/testutil/ensure"
)

// must ends the test if an error is not nil.
var must = ensure.NoError

// TestMain lets the test binary play a process that syncs when it is told to.
func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == "sync" {
		play(os.Args[2])
		return
	}
	os.Exit(m.Run())
}

// play syncs for each line it reads, from three new threads, and says so.
func play(dir string) {
	lines := bufio.NewScanner(os.Stdin)
	for n := 0; lines.Scan(); n++ {
		var all sync.WaitGroup
		for i := range 3 {
			all.Go(func() {
				runtime.LockOSThread() // and never unlocked: the thread ends with this goroutine
				f, err := os.Create(filepath.Join(dir, fmt.Sprint(i)))
				if err != nil || f.Sync() != nil || f.Close() != nil {
					os.Exit(1)
				}
			})
		}
		all.Wait()
		if os.WriteFile(filepath.Join(dir, "data"), make([]byte, settled.bytes), 0o644) != nil ||
			os.WriteFile(filepath.Join(dir, fmt.Sprintf("done-%d", n)), nil, 0o644) != nil {
			os.Exit(1)
		}
	}
}

// syncing starts such a process.
func syncing(t *testing.T) (p *process.Process, dir string, syncs func(n int)) {
	t.Helper()
	dir = t.TempDir()
	self, err := os.Executable()
	must(t, err)
	set := process.NewSet()
	t.Cleanup(set.Close)
	p, err = set.Start(process.Spec{Name: "syncing", Binary: self, Args: []string{"sync", dir}, Log: filepath.Join(dir, "log"), Input: true})
	must(t, err)
	return p, dir, func(n int) {
		if _, err := io.WriteString(p.Stdin, "again\n"); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err := set.Wait(ctx, "its fsyncs", func() (bool, error) {
			_, err := os.Stat(filepath.Join(dir, fmt.Sprintf("done-%d", n)))
			return err == nil, nil
		})
		must(t, err)
	}
}

func TestUsageAddsUpAndItsPeakCanBeReset(t *testing.T) {
	p, _, again := syncing(t)
	again(0)
	one, err := Of([]*process.Process{p})
	must(t, err)
	two, err := Of([]*process.Process{p, p})
	must(t, err)
	if one.PeakRSS <= 0 || two.PeakRSS < 2*one.PeakRSS || two.CPU < 2*one.CPU {
		t.Errorf("one %+v, two of it %+v", one, two)
	}
	if err := ResetPeaks([]*process.Process{p}); err != nil {
		t.Error(err)
	}
	if err := Settle([]*process.Process{p}, time.Minute); err != nil {
		t.Error(err)
	}
}

func TestAProcessThatWritesIsNotIdle(t *testing.T) {
	p, _, again := syncing(t)
	before, err := Of([]*process.Process{p})
	must(t, err)
	again(0)
	after, err := Of([]*process.Process{p})
	must(t, err)
	if after.CPU = before.CPU; settled.holds(before, after) || !settled.holds(after, after) {
		t.Errorf("from %+v to %+v counts as idle, or no change does not", before, after)
	}
}

func TestRestAllowsAScrubberButNoPacedCompaction(t *testing.T) {
	rest := atRest(3, 3*time.Second)
	for name, c := range map[string]struct {
		used process.Usage
		want bool
	}{
		"three scrubbers and heartbeats": {used: process.Usage{CPU: 270 * time.Millisecond, Written: 30 << 10}, want: true},
		"a slow compaction":              {used: process.Usage{CPU: 100 * time.Millisecond, Written: 1 << 20}},
		"a garbage collection":           {used: process.Usage{CPU: 600 * time.Millisecond}},
	} {
		if got := rest.holds(process.Usage{}, c.used); got != c.want {
			t.Errorf("%s: at rest is %t", name, got)
		}
	}
}

func TestAWaitThatRunsOutIsNotRest(t *testing.T) {
	never := idleness{window: time.Millisecond} // even 0 bytes are too many
	if idle, err := never.await(t.Context(), nil, 5*time.Millisecond); idle || err != nil {
		t.Errorf("idle is %t, error %v", idle, err)
	}
	if rests, err := awaitRest(t.Context(), nil, time.Millisecond, time.Minute); !rests || err != nil {
		t.Errorf("without processes: at rest is %t, error %v", rests, err)
	}
}

func TestAProcessThatHasEndedIsAnError(t *testing.T) {
	p, _, _ := syncing(t)
	p.Kill()
	if _, err := Of([]*process.Process{p}); err == nil || !strings.Contains(err.Error(), "syncing") {
		t.Errorf("error %v, want one that names the process", err)
	}
}

func TestWrittenCountsWhatTheDiskWrote(t *testing.T) {
	dir, err := os.MkdirTemp("/var/tmp", "written-")
	must(t, err)
	defer os.RemoveAll(dir)
	before, err := Written(dir)
	must(t, err)
	const size = 4 << 20
	f, err := os.Create(filepath.Join(dir, "file"))
	must(t, err)
	defer f.Close()
	if _, err := f.Write(make([]byte, size)); err != nil {
		t.Fatal(err)
	}
	must(t, f.Sync())
	after, err := Written(dir)
	must(t, err)
	if before != 0 && after-before < size {
		t.Errorf("%d bytes were written and synced, the disk has written %d", size, after-before)
	}
}

func TestStolenTimeIsAShareOfTheTimeThatWasWanted(t *testing.T) {
	before := cpuTimeOf(procfs.CPUStat{User: 10, Nice: 1, System: 5, Idle: 1000, Iowait: 7, IRQ: 1, SoftIRQ: 3, Steal: 2})
	after := cpuTimeOf(procfs.CPUStat{User: 50, Nice: 1, System: 35, Idle: 9000, Iowait: 70, IRQ: 1, SoftIRQ: 8, Steal: 27})
	if got := after.StolenSince(before); got != 0.25 {
		t.Errorf("%v, want 0.25", got)
	}
	if now, err := ReadCPUTime(); err != nil || now.Used == 0 {
		t.Errorf("%+v, %v", now, err)
	}
}
