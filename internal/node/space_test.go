package node

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/folder/rebuilds"
)

func TestTheReserveFitsTheVolume(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		name          string
		size, free    int64
		percent       int64
		low, lowAfter bool // lowAfter: an eighth more must be free if space was low before
	}{
		{"small, 5 % used", 200 * mib, 190 * mib, 10, false, false},
		{"small, 95 % used", 200 * mib, 10 * mib, 10, true, true},
		{"small, a bit more than the reserve", 200 * mib, 41 * mib, 10, false, true},
		{"medium, a bit more than a tenth", 1000 * mib, 101 * mib, 10, false, true},
		{"tiny, a bit more than a quarter", 40 * mib, 11 * mib, 10, false, true},
		{"large", 1 << 40, 300 * mib, 10, false, false},
		{"large, nearly full", 1 << 40, 200 * mib, 10, true, true},
		{"small, with a fixed reserve", 200 * mib, 190 * mib, 0, true, true},
	} {
		for before, want := range map[bool]bool{false: c.low, true: c.lowAfter} {
			s := freeSpace{low: before}
			if s.measured(c.free, c.size, rebuilds.Reserve{Bytes: 256 * mib, Percent: c.percent}); s.low != want {
				t.Errorf("%s, low before: %v; low: %v, want %v", c.name, before, s.low, want)
			}
		}
	}
}

func TestTheSpaceIsCheckedBeforeTheReserveCanBeReached(t *testing.T) {
	const reserve = rebuilds.TrimBytes
	for free, want := range map[int64]time.Duration{1 << 50: spaceEvery, reserve + fillRate/4: spaceEvery / 4, reserve + 1: minSpaceEvery, 0: minSpaceEvery} {
		if got := (&freeSpace{free: free, reserve: reserve}).lasts(); got != want {
			t.Errorf("%d bytes free: next check after %v, want %v", free, got, want)
		}
	}
}

func TestADiskThatFillsIsReportedEarlyAndOnce(t *testing.T) {
	var log strings.Builder
	w := newSpaceWatch(&core{o: &Options{Log: hclog.New(&hclog.LoggerOptions{Output: &log})}})
	for _, step := range []struct {
		free int64
		want string // a pattern
	}{
		{900, "^$"}, {239, "filling up.*paxos retention"}, {250, "^$"}, {100, "^$"},
		{39, "nearly full.*below_reserve=true.*paxos trim or paxos retention"}, {41, "^$"}, {900, "room again.*below_reserve=false"}, {239, "filling up"},
	} {
		log.Reset()
		before := w.freeSpace
		w.measured(step.free, 1000, rebuilds.Reserve{Bytes: 40})
		if w.logChange(before); !regexp.MustCompile(step.want).MatchString(log.String()) {
			t.Errorf("%d of 1000 bytes free: logged %q, want %s", step.free, log.String(), step.want)
		}
	}
}

func TestTheLogFitsTheVolume(t *testing.T) {
	for volume, want := range map[int64]int64{192 << 20: 32 << 20, 3 << 30: 512 << 20, 1 << 40: 0, 0: 0} {
		size := func(dir string) (int64, error) {
			if dir != "volume" {
				return 0, fs.ErrNotExist
			}
			return volume, nil
		}
		if got := logBytesFor(filepath.Join("volume", "new", "store"), size); got != want {
			t.Errorf("volume of %d bytes: a log of %d, want %d", volume, got, want)
		}
	}
}
