package apply

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"weak"

	"paxos/protocol"
)

// Use describes a start of a machine. The process knows those that run, so that no two Readers call one machine. It
// also remembers the last one for each folder, to pass the machine's initial state on to later starts; see initial.go.
type Use struct {
	dir     string
	cluster protocol.ClusterID
	kind    reflect.Type
	memory  []weak.Pointer[byte] // identifies the machine without keeping it alive

	initial     *sample // nil: not taken yet
	inherited   bool    // initial is from an earlier Use, and the machine was not returned to it yet
	sameMachine bool    // an earlier Use has changed this very machine
	resets      bool    // the machine needs its initial state; see Positioned

	busy       bool        // an earlier Use is still changing this machine
	folderBusy bool        // an earlier Use with this store is still changing some machine
	stopping   atomic.Bool // the engine has begun to stop
}

// Origin is how a start has got its store, as far as that matters for the initial state.
type Origin int

const (
	Continued  Origin = iota // the store existed, or a rebuild has replaced it
	Joined                   // it is new, and the folder's past says nothing about its cluster
	Founded                  // it is new, and the machine's present state is the initial one
	Positioned               // it does not matter: the machine has a position, or its list always begins with an image
)

// fewUses is the number of uses that are remembered even if they are obsolete.
const fewUses = 64

var uses = struct {
	sync.Mutex
	byDir   map[string]*Use // never modified once they are here
	running map[*Use]bool
	kept    int // len(byDir) after obsolete ones were last dropped
}{byDir: map[string]*Use{}, running: map[*Use]bool{}}

// NewUse returns the Use of a machine with the store in dir. The caller must hold the store's lock.
func NewUse(machine any, dir string, cluster protocol.ClusterID, origin Origin) *Use {
	if absolute, err := filepath.Abs(dir); err == nil {
		dir = absolute
	}
	u := &Use{dir: dir, cluster: cluster, kind: reflect.TypeOf(machine), memory: memoryOf(reflect.ValueOf(machine))}
	uses.Lock()
	defer uses.Unlock()
	for other := range uses.running { // a store that fails releases its lock without waiting for the machine
		sameDir := other.dir == dir
		succeeds := sameDir || other.cluster == cluster && other.stopping.Load() // nodes that run may share a machine without state
		u.busy = u.busy || succeeds && u.hasMachineOf(other)
		u.folderBusy = u.folderBusy || sameDir
	}
	if origin == Positioned {
		return u
	}
	u.resets = true
	if earlier := uses.byDir[dir]; earlier != nil && (origin == Founded || origin == Joined && !u.hasMachineOf(earlier)) {
		delete(uses.byDir, dir)
	}
	if origin == Founded {
		return u
	}
	// One of the three may differ: the machine may have a new wrapper, the
	// node a new folder, or the cluster a new id after a restored backup.
	for _, earlier := range uses.byDir {
		sameDir := earlier.dir == dir
		sameCluster := earlier.cluster == cluster
		sameMachine := (sameDir || sameCluster) && u.hasMachineOf(earlier)
		sameNode := sameDir && sameCluster && earlier.kind == u.kind
		if !sameMachine && (!sameNode || earlier.initial.when == never) { // a new machine takes its own snapshot
			continue
		}
		u.initial = earlier.initial
		u.inherited = true
		u.sameMachine = sameMachine
		if sameDir { // it is newer than a use of the machine with another store
			break
		}
	}
	return u
}

func (u *Use) hasMachineOf(other *Use) bool {
	return len(u.memory) > 0 && slices.Equal(u.memory, other.memory)
}

// memoryOf returns what a machine points to: one place for a pointer or a map, and those of its fields for a struct.
func memoryOf(v reflect.Value) (memory []weak.Pointer[byte]) {
	switch v.Kind() {
	case reflect.Interface:
		return memoryOf(v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			memory = append(memory, memoryOf(v.Field(i))...)
		}
	case reflect.Map, reflect.Pointer:
		empty := v.Kind() == reflect.Pointer && v.Type().Elem().Size() == 0 // all such values share an address
		if p := (*byte)(v.UnsafePointer()); !empty && isGoMemory(p) {
			memory = append(memory, weak.Make(p))
		}
	}
	return memory
}

// isGoMemory reports whether p is neither nil nor memory of C or mmap, for which weak.Make would end the process.
func isGoMemory(p *byte) (is bool) {
	defer func() { is = recover() == nil }()
	runtime.AddCleanup(p, func(int) {}, 0).Stop()
	return true
}

// run records that the Reader of u can call the machine, until end is called. life is that of its engine.
func (u *Use) run(life context.Context) (end func()) {
	uses.Lock()
	defer uses.Unlock()
	uses.running[u] = true
	context.AfterFunc(life, func() { u.stopping.Store(true) })
	return func() {
		uses.Lock()
		defer uses.Unlock()
		delete(uses.running, u)
	}
}

// record makes later starts find u.
func (u *Use) record() {
	uses.Lock()
	defer uses.Unlock()
	uses.byDir[u.dir] = u
	if len(uses.byDir) > max(2*uses.kept, fewUses) {
		maps.DeleteFunc(uses.byDir, func(_ string, old *Use) bool { return old.obsolete() })
		uses.kept = len(uses.byDir)
	}
}

// obsolete reports whether both the machine and the folder are gone.
func (u *Use) obsolete() bool {
	freed := func(p weak.Pointer[byte]) bool { return p.Value() == nil }
	if len(u.memory) > 0 && !slices.ContainsFunc(u.memory, freed) {
		return false
	}
	_, err := os.Stat(u.dir)
	return errors.Is(err, fs.ErrNotExist)
}
