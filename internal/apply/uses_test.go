//go:build unix

package apply

import (
	"fmt"
	"path/filepath"
	"reflect"
	"runtime"
	"syscall"
	"testing"

	"paxos/internal/lab/testutil/ensure"
	"paxos/protocol"
)

// leave records a use that has changed its machine.
func leave(machine any, dir string) {
	u := NewUse(machine, dir, 1, Founded)
	u.initial = new(sample)
	u.record()
}

func TestAnInitialStateReachesOnlyTheSameNode(t *testing.T) {
	for _, c := range []struct {
		sameMachine bool
		dir         string
		cluster     protocol.ClusterID
		origin      Origin
		want        bool
	}{
		{true, "a", 1, Continued, true},
		{false, "./a", 1, Continued, true},
		{true, "b", 1, Continued, true},
		{true, "a", 2, Continued, true},
		{true, "a", 1, Joined, true},
		{false, "a", 1, Joined, false},
		{false, "a", 2, Continued, false},
		{false, "b", 1, Continued, false},
		{true, "b", 2, Continued, false},
		{true, "a", 1, Founded, false},
		{true, "b", 1, Founded, false},
	} {
		t.Chdir(t.TempDir())
		machine := new(string)
		leave(machine, "a")
		if !c.sameMachine {
			machine = new(string)
		}
		if got := NewUse(machine, c.dir, c.cluster, c.origin).inherited; got != c.want {
			t.Errorf("%+v: inherited is %v", c, got)
		}
	}
}

func TestTheUseInTheSameFolderComesFirst(t *testing.T) {
	machine := new(string)
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir()}
	for _, dir := range dirs {
		leave(machine, dir)
	}
	for _, dir := range dirs {
		if NewUse(machine, dir, 1, Continued).initial != uses.byDir[dir].initial {
			t.Errorf("%s got the initial state of another folder", dir)
		}
	}
}

func TestUsesAreForgottenWhenMachineAndFolderAreGone(t *testing.T) {
	dir := t.TempDir()
	alive := new(string)
	leave(alive, filepath.Join(dir, "deleted"))
	leave(new(string), dir)
	runtime.GC()
	for i := range 100 * fewUses {
		leave(i, filepath.Join(dir, fmt.Sprint(i)))
	}
	if len(uses.byDir) > 2*fewUses {
		t.Errorf("%d uses are remembered", len(uses.byDir))
	}
	if !NewUse(alive, t.TempDir(), 1, Joined).inherited || !NewUse(new(string), dir, 1, Continued).inherited {
		t.Error("a use was forgotten whose machine or folder exists")
	}
}

var global int

func TestAMachineMayPointAnywhere(t *testing.T) {
	mapped, err := syscall.Mmap(-1, 0, 1, syscall.PROT_READ, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	ensure.NoError(t, err)
	defer syscall.Munmap(mapped)
	machine := struct{ mapped, none, empty, global, table any }{&mapped[0], (*int)(nil), new(struct{}), &global, map[int]int{}}
	if got := len(memoryOf(reflect.ValueOf(machine))); got != 2 {
		t.Errorf("%d places identify the machine, want the global and the map", got)
	}
}

func TestAMachineWithAPositionIsNeverReset(t *testing.T) {
	if NewUse(new(int), t.TempDir(), 1, Positioned).resets {
		t.Error("its state would be sampled, and restored at a later start")
	}
}
