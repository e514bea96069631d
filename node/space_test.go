package node

import (
	"io/fs"
	"path/filepath"
	"testing"
	"time"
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
			s := space{
				reserve: 256 * mib, percent: c.percent, low: before,
				free: func(string) (int64, error) { return c.free, nil }, size: func(string) (int64, error) { return c.size, nil },
			}
			if s.check(1); s.low != want {
				t.Errorf("%s, low before: %v; low: %v, want %v", c.name, before, s.low, want)
			}
		}
	}
}

func TestASmallerReserveIsCheckedMoreOften(t *testing.T) {
	for size, want := range map[int64]time.Duration{1 << 40: spaceEvery, 500e6: spaceEvery / 4, 1e6: minSpaceEvery} {
		volume := func(string) (int64, error) { return size, nil }
		s := space{reserve: 200e6, percent: 10, free: volume, size: volume}
		if s.check(0); time.Duration(s.at) != want {
			t.Errorf("volume of %d bytes: next check after %v, want %v", size, time.Duration(s.at), want)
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
