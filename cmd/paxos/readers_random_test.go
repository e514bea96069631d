//go:build integration

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/size"
	"paxos/internal/sys/terminal"
	"paxos/server/listclient"
	"paxos/server/value"
)

// readWorld is a cluster whose last server's folder is read while it changes.
// A restore begins a new history, which shares the beginning of the one before.
type readWorld struct {
	serving
	client *listclient.Client
	name   []string // flags with the cluster's name after a restore

	mu      sync.Mutex
	starts  []uint64 // the index at which each history has its first own value
	codes   map[string]int
	trimmed uint64 // the highest index before which a trim was requested
}

// historyValue is the value that a history appends at an index.
func historyValue(history int, index uint64) string {
	return fmt.Sprintf("%d %d %s", history, index, strings.Repeat("x", 200))
}

func (w *readWorld) dir() string { return w.DataDir(w.Count()) }

func (w *readWorld) append(count int) {
	length, err := w.client.Length(w.ctx)
	ok(w.t, err)
	values := make([]value.Value, count)
	for i := range values {
		values[i] = value.String(historyValue(len(w.starts)-1, length+uint64(i)))
	}
	_, err = w.client.AppendAll(w.ctx, values)
	ok(w.t, err)
}

func (w *readWorld) trim(keep uint64) {
	length, err := w.client.Length(w.ctx)
	ok(w.t, err)
	before := length - min(length, keep)
	w.mu.Lock()
	w.trimmed = max(w.trimmed, before)
	w.mu.Unlock()
	_, err = w.client.Trim(w.ctx, before)
	ok(w.t, err)
}

// restart stops or kills the server, calls meanwhile, and starts it again.
func (w *readWorld) restart(kill bool, meanwhile func()) {
	if p := w.Process(w.Count()); kill {
		p.Kill()
	} else {
		ok(w.t, p.Stop())
	}
	meanwhile()
	ok(w.t, w.Start(w.Count(), w.name...))
	ok(w.t, w.Wait(w.ctx, "the server to be ready", func() bool { return w.Ready(w.ctx, w.Count()) }))
}

// tool runs a command in a process of its own, so that the readers see its lock as that of another.
func (w *readWorld) tool(args ...string) {
	if p := program(w.t, w.t.TempDir(), args...); p.wait() != cli.ExitOK {
		w.t.Fatal(p.check())
	}
}

func (w *readWorld) rebuild() {
	w.restart(true, func() { w.tool("repair", "rebuild", w.dir(), "--cluster", w.File(), "--yes") })
	waitOutput(w.t, "the rebuilt server to vote", func() bool {
		m := w.members()
		return !m.Changing && !slices.ContainsFunc(m.Members, func(m listclient.Member) bool { return !m.Voter })
	}, w.Check)
}

// restore replaces the only server by a new cluster, which lacks the last values and appends others there.
func (w *readWorld) restore() {
	file := filepath.Join(w.t.TempDir(), "backup")
	length, err := w.client.Length(w.ctx)
	ok(w.t, err)
	w.paxos("backup", w.File(), file)
	w.append(3000)
	w.mu.Lock()
	w.starts = append(w.starts, length)
	w.mu.Unlock()
	w.name = []string{"--cluster-name", fmt.Sprint("restored-", len(w.starts))}
	w.restart(false, func() {
		ok(w.t, os.Rename(w.dir(), filepath.Join(w.t.TempDir(), "old")))
		w.tool(append([]string{"restore", file, w.dir(), "--new-cluster", "--node", w.Address(1), "--yes"}, w.name...)...)
	})
	w.client = w.largeClient()
	w.append(3000)
}

// checkList checks that JSON lines have consecutive values of one history, from no later than the trims allow. It returns their end.
func (w *readWorld) checkList(what, lines string) (next uint64) {
	w.mu.Lock()
	starts, trimmed := slices.Clone(w.starts), w.trimmed
	w.mu.Unlock()
	fits := make([]bool, len(starts))
	for h := range fits {
		fits[h] = true
	}
	for line := range strings.Lines(lines) {
		var e struct {
			Index *uint64
			Value string
		}
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			w.t.Errorf("%s: %q: %v", what, line, err)
			return next
		}
		if e.Index == nil {
			continue // the votes above the list
		}
		for h := range fits {
			owner := h
			for starts[owner] > *e.Index {
				owner--
			}
			fits[h] = fits[h] && strings.Trim(e.Value, `"`) == historyValue(owner, *e.Index)
		}
		if next == 0 && *e.Index > trimmed || next != 0 && *e.Index != next || !slices.Contains(fits, true) {
			w.t.Errorf("%s: entry %d is %.30q, where entry %d of one history was due; the histories begin at %v", what, *e.Index, e.Value, next, starts)
			return next
		}
		next = *e.Index + 1
	}
	return next
}

// readers returns the commands that read a folder.
func (w *readWorld) readers() [][]string {
	dir, all := w.dir(), w.Dir()
	readers := [][]string{
		{"inspect", "list", dir, "--json"}, {"export", dir, "--indexes"}, {"backup", dir, "-"},
		{"inspect", all}, {"inspect", "instance", "3", all}, {"inspect", "votes", dir, "--instance", "3"},
		{"inspect", "find", "00 x", all}, {"inspect", "history", all},
	}
	for _, name := range []string{"store", "verify", "wal", "promises", "votes", "decided", "sessions", "checkpoint", "stats"} {
		readers = append(readers, []string{"inspect", name, dir})
	}
	if w.Count() > 1 {
		readers = append(readers, []string{"inspect", "diff", all})
	}
	return readers
}

// read runs a reader, which may fail only because the store changes, and returns its exit code.
func (w *readWorld) read(args []string, pause time.Duration) int {
	code, stdout, stderr := paged(w.t, func() { time.Sleep(pause) }, args...)
	what := strings.Join(args, " ")
	shown := stdout
	switch {
	case args[0] == "backup" && code == cli.ExitOK:
		w.checkBackup(stdout)
		shown = ""
	case args[0] == "backup":
		shown = ""
	case args[0] == "export":
		if end := w.checkList(what, stdout); code == cli.ExitOK && !strings.Contains(stderr, ": "+terminal.Number(end)+" entries") {
			w.t.Errorf("%s ends at %d: %s", what, end, stderr)
		}
	case args[1] == "list":
		if end := w.checkList(what, stdout); code == cli.ExitOK && end == 0 {
			w.t.Errorf("%s prints nothing", what)
		}
	}
	excuses := map[int][]string{
		cli.ExitOK:      {""},
		cli.ExitFailed:  {"the store changed while it was read", "before they were read"},
		cli.ExitTrimmed: {"before they were read"},
	}
	if w.Count() == 1 { // the folder is missing for a moment
		excuses[cli.ExitRefused] = []string{"no store"}
		excuses[cli.ExitUsage] = []string{"no such file"}
	}
	excused := slices.ContainsFunc(excuses[code], func(text string) bool { return strings.Contains(stderr, text) })
	if !excused || strings.Contains(strings.ToLower(shown+stderr), "damaged") {
		w.t.Errorf("%s: exit code %d: %s\n%.600s", what, code, stderr, shown)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.codes[fmt.Sprint("exit ", code)]++
	return code
}

// checkBackup restores a backup, and checks its list.
func (w *readWorld) checkBackup(backup string) {
	dir, err := os.MkdirTemp("", "restored-")
	ok(w.t, err)
	defer os.RemoveAll(dir)
	file, store := filepath.Join(dir, "backup"), filepath.Join(dir, "store")
	ok(w.t, os.WriteFile(file, []byte(backup), 0o600))
	restored, _, stderr := call(w.t, "", "restore", file, store, "--new-cluster", "--node", "127.0.0.1:1", "--yes")
	exported, lines, exportErr := call(w.t, "", "export", store, "--indexes")
	if restored != cli.ExitOK || exported != cli.ExitOK {
		w.t.Errorf("a backup is not usable: %s%s", stderr, exportErr)
	}
	w.checkList("a backup", lines)
}

func TestNoReaderMistakesAChangeForDamageOrMixesTwoStates(t *testing.T) {
	for name, count := range map[string]int{"rebuilds": 3, "restores": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			seed := rand.Uint64()
			rng := rand.New(rand.NewPCG(seed, 0))
			w := &readWorld{serving: serveProcesses(t, servers.Options{Count: count, Args: []string{"--checkpoint-bytes", "200000"}}), starts: []uint64{0}, codes: map[string]int{}}
			defer func() { t.Logf("seed %d: %v", seed, w.codes) }()
			w.client = w.largeClient()
			w.append(8000)

			ctx, stop := context.WithCancel(t.Context())
			var reading sync.WaitGroup
			defer reading.Wait()
			defer stop()
			readers := w.readers()
			for n := range uint64(3) { // a node serves four
				reading.Go(func() {
					rng := rand.New(rand.NewPCG(seed, 1+n))
					for ctx.Err() == nil && !t.Failed() {
						among := []int{3, len(readers)}[rng.IntN(2)] // the first three continue in new views
						w.read(readers[rng.IntN(among)], time.Duration(rng.IntN(2)*rng.IntN(1500))*time.Millisecond)
					}
				})
			}
			replace := w.rebuild
			if count == 1 {
				replace = w.restore
			}
			idle := func() { time.Sleep(time.Duration(rng.IntN(500)) * time.Millisecond) }
			steps := []func(){
				func() { w.append(6000) },
				func() { w.append(3000); w.trim(6000); idle() },
				func() { w.restart(false, idle) },
				func() { w.restart(true, idle) },
				replace,
			}
			for range size.Among(1, 3, 12) {
				for _, i := range rng.Perm(len(steps)) {
					steps[i]()
				}
			}
			stop()
			reading.Wait()

			ok(t, w.Stop())
			for _, args := range readers {
				if code := w.read(args, 0); code != cli.ExitOK {
					t.Errorf("%v at rest: exit code %d", args, code)
				}
			}
		})
	}
}
