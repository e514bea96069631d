//go:build integration

package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/datadir"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/needs"
	"paxos/server/listclient"
	"paxos/server/value"
	"paxos/vfs"
	"paxos/wal"
)

// savedStores are those of three stopped servers, with every kind of file: old segments,
// of which each chunk needs several, a prepared one, and a spare.
type savedStores struct {
	dir  string   // of the cluster
	want []string // the acknowledged values that are not trimmed, in no order
}

// housekeeping is one case, which begins with a copy of the saved stores.
type housekeeping struct {
	serving
	file string   // names the servers that run
	want []string // the acknowledged values that are not trimmed, in no order
}

const (
	keptFrom, keptUpTo = 1100, 3100
	keptValueBytes     = 6000
)

func keptValue(n int) string { return fmt.Sprintf("%0*d", keptValueBytes, n) }

func saveStores(t *testing.T) savedStores {
	saved := savedStores{dir: t.TempDir()}
	testbed.Test(t, func(t *testing.T) {
		h := &housekeeping{serving: serve(t, servers.Options{})}
		h.appendKept(0, keptFrom)
		h.appendKept(keptFrom, keptUpTo)
		h.paxos("trim", h.File(), "--before", fmt.Sprint(keptFrom), "--yes")
		for i := 1; i <= 3; i++ {
			h.until("the trim to leave a spare", func() bool {
				spares, _ := filepath.Glob(filepath.Join(h.DataDir(i), datadir.Log, "*.spare"))
				return len(spares) > 0
			})
		}
		h.stopAll()
		ok(t, os.CopyFS(saved.dir, os.DirFS(h.Dir())))
		saved.want = h.want
	})
	if t.Failed() {
		t.FailNow()
	}
	return saved
}

// try runs one case in simulated time. Its servers have not started.
func (s savedStores) try(t *testing.T, test func(*testing.T, *housekeeping)) {
	simulate(t, func(t *testing.T) {
		dir := t.TempDir()
		ok(t, os.CopyFS(dir, os.DirFS(s.dir)))
		cluster := simulatedServers(t, servers.Options{Dir: dir})
		test(t, &housekeeping{serving: cluster, file: cluster.File(), want: slices.Clone(s.want)})
	})
}

func (s savedStores) store(i int) string { return filepath.Join(s.dir, fmt.Sprint("server-", i)) }

// files returns the names of all that the stores have, and of the socket of a running one.
func (s savedStores) files(t *testing.T) []string {
	names := []string{datadir.Socket}
	for i := 1; i <= 3; i++ {
		ok(t, fs.WalkDir(os.DirFS(s.store(i)), ".", func(name string, _ fs.DirEntry, err error) error {
			names = append(names, name)
			return err
		}))
	}
	slices.Sort(names)
	return slices.Compact(names)[1:] // without the folder itself
}

// appendKept appends values until a majority has exited, and records the acknowledged ones.
func (h *housekeeping) appendKept(from, to int) {
	c := h.connect(h.Addresses()...)
	defer c.Close()
	ctx, cancel := context.WithCancel(h.ctx)
	defer cancel()
	var callers sync.WaitGroup
	var mu sync.Mutex
	const count = 50
	left := count
	for caller := range count {
		callers.Go(func() {
			for n := from + caller; n < to && ctx.Err() == nil; n += count {
				_, err := c.Append(ctx, value.String(keptValue(n)))
				mu.Lock()
				if err == nil && n >= keptFrom {
					h.want = append(h.want, keptValue(n))
				}
				mu.Unlock()
			}
			mu.Lock()
			left--
			mu.Unlock()
		})
	}
	waitOutput(h.t, "the load to end", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return left == 0 || len(h.exited()) > 1
	})
	cancel()
	callers.Wait()
}

// exited returns the servers that have exited, which is no error here.
func (h *housekeeping) exited() []int {
	numbers := slices.DeleteFunc([]int{1, 2, 3}, h.Running)
	for _, i := range numbers {
		h.Process(i).ExpectExit()
	}
	return numbers
}

// start starts servers without --init, and waits until each has opened its store or exited.
func (h *housekeeping) start(numbers ...int) {
	for _, i := range numbers {
		ok(h.t, os.Truncate(h.LogPath(i), 0))
		spec := h.Spec(i)
		spec.Init = nil
		_, err := h.Set.Start(spec)
		ok(h.t, err)
	}
	for _, i := range numbers {
		waitOutput(h.t, "a server to answer or exit", func() bool {
			_, err := h.Status(h.ctx, i)
			return err == nil || !h.Running(i)
		})
	}
}

func (h *housekeeping) stopAll() {
	for i := 1; i <= 3; i++ {
		_ = h.Process(i).Stop() // it may have ended because of the deletion
		h.Process(i).ExpectExit()
	}
}

// restart starts all servers, and returns those that refuse their stores. The tools must have refused the same ones.
func (h *housekeeping) restart() (refused []int) {
	h.stopAll()
	var byVerify, byRepair []int
	for i := 1; i <= 3; i++ {
		if code, _, _ := inspected(h.t, "verify", h.DataDir(i)); code != cli.ExitOK {
			byVerify = append(byVerify, i)
		}
		if code, out, _ := call(h.t, "", "repair", "cut-tail", h.DataDir(i), "--dry-run"); code != cli.ExitOK || strings.HasPrefix(out, "Cut ") {
			byRepair = append(byRepair, i)
		}
	}
	h.start(1, 2, 3)
	refused = h.exited()
	if !slices.Equal(byVerify, refused) || !slices.Equal(byRepair, refused) {
		h.t.Errorf("a start refuses %v, verify %v, and cut-tail %v", refused, byVerify, byRepair)
	}
	return refused
}

// followRemedy does what the refused servers advise, and reports whether servers run afterwards.
func (h *housekeeping) followRemedy(refused []int) bool {
	for _, i := range refused {
		if log := h.log(i); !strings.Contains(log, "paxos repair rebuild") || !strings.Contains(log, "paxos repair new-cluster") || strings.Contains(log, "fix the disk") {
			h.t.Errorf("server %d has logged: %s", i, log)
		}
	}
	switch len(refused) {
	case 0:
		return true
	case 1:
		h.paxos("repair", "rebuild", h.DataDir(refused[0]), "--cluster", h.File(), "--node", h.Address(refused[0]), "--yes")
		h.start(refused[0])
		return true
	}
	h.stopAll()
	folders := []string{h.DataDir(1), h.DataDir(2), h.DataDir(3)}
	for {
		code, stdout, stderr := call(h.t, "", slices.Concat([]string{"repair", "new-cluster", "--node", h.Address(1), "--yes", "--i-accept-data-loss"}, folders)...)
		named := slices.IndexFunc(folders, func(dir string) bool {
			return code == cli.ExitOK && strings.Contains(stdout, "install it in "+dir) || code != cli.ExitOK && strings.Contains(stderr, dir)
		})
		switch {
		case code == cli.ExitOK:
			h.file = h.naming(1)
			h.startOther(h.file, h.Address(1), folders[named])
			return true
		case strings.Contains(stderr, "leave this folder out"):
			folders = slices.Delete(folders, named, named+1)
		case code == cli.ExitCorrupt:
			return false
		default:
			h.t.Fatalf("new-cluster: exit code %d: %s", code, stderr)
		}
	}
}

// lacking returns how many acknowledged values a server does not have.
func (h *housekeeping) lacking(server int) (n int) {
	has := map[string]bool{}
	for line := range strings.FieldsSeq(h.paxos("list", h.file, "--format", "text", "--server", fmt.Sprint(server))) {
		has[line] = true
	}
	for _, v := range h.want {
		if !has[v] {
			n++
		}
	}
	return n
}

// deleteAndRecover deletes a file of some servers, continues the load, restarts all and follows their advice.
func (h *housekeeping) deleteAndRecover(running bool, files map[int]string) (refused []int, recovered bool) {
	if running {
		h.start(1, 2, 3)
		h.led()
	}
	for i, name := range files {
		ok(h.t, os.RemoveAll(filepath.Join(h.DataDir(i), name)))
	}
	if !running {
		h.start(1, 2, 3)
	}
	h.appendKept(keptUpTo, keptUpTo+1500) // through two segments
	for i := range files {
		if log := h.log(i); strings.Contains(log, "fix the disk") {
			h.t.Errorf("server %d has logged: %s", i, log)
		}
	}
	refused = h.restart()
	return refused, h.followRemedy(refused) && h.lacking(1) == 0
}

// storesWithValuesIn returns in how many saved stores a file may have the only copy of a value, or of its place.
func (s savedStores) storesWithValuesIn(t *testing.T, name string) (n int) {
	for i := 1; i <= 3; i++ {
		log := filepath.Join(s.store(i), datadir.Log)
		found := name == datadir.Database || name == datadir.Log
		ok(t, wal.Inspect(wal.Options{FS: vfs.OS{}, Dir: log}, wal.Position{}, func(f wal.Found) error {
			found = found || f.Kind == wal.KindRecord && name == wal.SegmentPath(datadir.Log, f.At.Segment)
			return nil
		}))
		if found {
			n++
		}
	}
	return n
}

func TestEachFileOfAStoreIsDeletedInTurn(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	all := saveStores(t)
	for _, running := range []bool{true, false} {
		for _, members := range [][]int{{1}, {1, 2}, {1, 2, 3}} {
			t.Run(fmt.Sprintf("running %v on %d", running, len(members)), func(t *testing.T) {
				for _, name := range all.files(t) {
					holders := all.storesWithValuesIn(t, name)
					if len(members) == 2 && holders == 0 { // the other two cases show that it is harmless
						continue
					}
					t.Run(name, func(t *testing.T) {
						all.try(t, func(t *testing.T, h *housekeeping) {
							files := map[int]string{}
							for _, i := range members {
								files[i] = name
							}
							refused, recovered := h.deleteAndRecover(running, files)
							switch {
							case holders == 0 && name != datadir.Identity && len(refused) > 0:
								t.Errorf("servers %v do not start without it", refused)
							case holders == 3 && len(members) == 3 && len(refused) > 1: // no copy is left, and the servers have said so
							case !recovered:
								t.Errorf("values are lost after servers %v were refused", refused)
							}
						})
					})
				}
			})
		}
	}
}

// oldSegments returns the names of the segments that all servers have, the oldest first.
func (s savedStores) oldSegments(t *testing.T) []string {
	return slices.DeleteFunc(s.files(t), func(name string) bool {
		return filepath.Ext(name) != ".wal" || slices.ContainsFunc([]int{1, 2, 3}, func(i int) bool {
			_, err := os.Stat(filepath.Join(s.store(i), name))
			return err != nil
		})
	})
}

// The segments are neighbors, so one chunk is damaged in all stores.
func TestServersThatEachLackAnotherSegmentGetAllValuesBack(t *testing.T) {
	needs.LongRun(t)
	all := saveStores(t)
	old := all.oldSegments(t)
	all.try(t, func(t *testing.T, h *housekeeping) {
		if refused, recovered := h.deleteAndRecover(false, map[int]string{1: old[0], 2: old[1], 3: old[2]}); len(refused) != 3 || !recovered {
			t.Errorf("refused: %v; recovered: %v", refused, recovered)
		}
	})
}

func TestAServerThatHasHealedADeletedSegmentStartsAgain(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	all := saveStores(t)
	old := all.oldSegments(t)
	for _, name := range []string{old[0], old[2]} {
		t.Run(name, func(t *testing.T) {
			all.try(t, func(t *testing.T, h *housekeeping) {
				h.start(1, 2, 3)
				h.until("server 1 to be ready", func() bool { return h.Ready(h.ctx, 1) })
				ok(t, os.Remove(filepath.Join(h.DataDir(1), name)))
				h.untilIntegrity(1, "to heal", func(i listclient.Integrity) bool { return i.Repairs > 0 && i.Damaged == 0 })
				h.until("its store to be whole", func() bool {
					code, _, _ := inspected(t, "verify", h.DataDir(1))
					return code == cli.ExitOK
				})
				if refused := h.restart(); len(refused) > 0 || h.lacking(1) > 0 {
					t.Errorf("refused: %v", refused)
				}
			})
		})
	}
}
