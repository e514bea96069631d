package wal_test

import (
	"errors"
	"syscall"
	"testing"

	"paxos/internal/lab/testutil/ensure"
	"paxos/vfs"
)

const counterDir = "/counter"

// countAndCheckpoint uses the counter of the example until its first error, and returns
// the acknowledged sum, and the sum with the batch that was in flight, if any.
func countAndCheckpoint(fsys vfs.FS) (acknowledged, most int) {
	c, _, err := openCounter(fsys, counterDir)
	if err != nil {
		return 0, 0
	}
	twoPerSegment := make([]int, 20)
	twoPerSegment[0] = 1
	for range 3 {
		if c.add(twoPerSegment...) != nil {
			return c.state.Sum, c.state.Sum + 1
		}
	}
	_ = c.checkpoint() // the sum is the same if it fails
	return c.state.Sum, c.state.Sum
}

// Users copy the example. Its process is killed at each file operation, and the power fails at each one of the next start.
func TestTheExampleKeepsItsSumInEveryCrash(t *testing.T) {
	stopAt := func(mem *vfs.Mem, n int) *vfs.Faulty {
		return vfs.NewFaulty(mem, vfs.Fault{Kinds: vfs.OpChange, N: n, Forever: true, Err: syscall.EIO})
	}
	for kill, killed := 1, true; killed; kill++ {
		for power, failed := 1, true; failed; power++ {
			mem := vfs.NewMem(uint64(kill * power))
			first := stopAt(mem, kill)
			acknowledged, most := countAndCheckpoint(first)
			killed = first.Fired() > 0
			mem.Kill()
			second := stopAt(mem, power)
			_, _, _ = openCounter(second, counterDir) // only its effect on the disk matters
			failed = second.Fired() > 0
			for range 4 { // each crash loses other parts
				c, _, err := openCounter(mem.Crash(), counterDir)
				ensure.NoError(t, err)
				if sum := c.state.Sum; sum != acknowledged && sum != most {
					t.Fatalf("kill at %d, power failure at %d: sum %d, acknowledged %d", kill, power, sum, acknowledged)
				}
			}
		}
	}
}

func TestASecondStartOfTheExampleChangesNothing(t *testing.T) {
	fsys := vfs.NewFaulty(vfs.NewMem(1), vfs.Fault{})
	_, _, err := openCounter(fsys, counterDir)
	ensure.NoError(t, err)
	writes := fsys.Count(vfs.OpWrite)
	if _, _, err := openCounter(fsys, counterDir); !errors.Is(err, vfs.ErrLocked) || fsys.Count(vfs.OpWrite) != writes {
		t.Errorf("%d writes, %v", fsys.Count(vfs.OpWrite)-writes, err)
	}
}
