//go:build integration

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/store"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
	"paxos/server/listclient"
	"paxos/server/value"
)

func TestALargeValueTakesOneIndexEverywhere(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Args: []string{"--max-value", "8MiB"}})
		s.Process(3).Kill() // it catches up later
		values := []value.Value{value.Int(1), document(16<<10 + 1), document(8 << 20), value.Int(2), document(8<<20 - 1), document(100_000)}
		c := s.largeClient()
		positions, err := c.AppendAll(s.ctx, values)
		ok(t, err)
		var lines []string
		for i, p := range positions {
			if lines = append(lines, values[i].String()); p.Index != uint64(i) {
				t.Errorf("value %d has the index %d", i, p.Index)
			}
		}
		lines = append(lines, "7")
		s.says("["+strings.Join(lines, ", ")+"]\n", "append", s.File(), "7")
		exported := strings.Join(lines, "\n") + "\n"

		var readers sync.WaitGroup
		for range 12 { // the larger of two batches does not fit into one response
			readers.Go(func() {
				if v, err := c.Get(s.ctx, 2); err != nil || v != values[2] {
					t.Errorf("value 2 has %d bytes: %v", len(v.String()), err)
				}
			})
		}
		readers.Wait()
		for e, err := range c.Watch(s.ctx, 4) {
			if err != nil || e.Value != values[e.Index] {
				t.Fatalf("watched value %d has %d bytes: %v", e.Index, len(e.Value.String()), err)
			}
			if e.Index == 5 {
				break
			}
		}

		s.Process(1).Kill()
		ok(t, s.Start(3))
		s.says(exported, "export", s.Addresses()[2], "--timeout", "180")
		backup, restored := filepath.Join(t.TempDir(), "backup"), t.TempDir()
		s.paxos("backup", s.File(), backup, "--timeout", "180") // the race detector makes compression 25 times slower
		s.paxos("restore", backup, restored, "--node", freeAddress(t), "--new-cluster", "--yes")
		s.paxos("inspect", "verify", restored)
		s.says(exported, "export", restored)
		s.says(`{"index":6,"value":7}`+"\n", "export", restored, "--from", "6", "--indexes")

		file := filepath.Join(t.TempDir(), "values")
		writeFile(t, file, lines[2]+"\n8\n")
		failsWith(t, cli.ExitFailed, []string{"import", s.File(), file}, "line 1", "--max-value")
		s.paxos("import", s.File(), file, "--max-value", "8MiB")
		s.says(lines[2]+"\n8\n", "export", s.File(), "--from", "7")
	})
}

func TestARepeatedLargeValueIsAppendedOnce(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1, Args: []string{"--max-value", "100KiB"}})
		c := s.largeClient()
		session, err := c.OpenSession(s.ctx, [16]byte{1})
		ok(t, err)
		for range 2 {
			indexes, err := c.AppendIn(s.ctx, session.ID, 1, []value.Value{value.Int(1), document(100 << 10), value.Int(2)})
			if err != nil || !slices.Equal(indexes, []uint64{0, 1, 2}) {
				t.Fatalf("indexes %d: %v", indexes, err)
			}
		}
		for _, other := range [][]value.Value{
			{value.Int(7)},
			{document(100 << 10)},
			{value.Int(1), value.Int(7)},
			{value.Int(1), document(99 << 10), value.Int(2), value.Int(3)},
		} {
			if _, err := c.AppendIn(s.ctx, session.ID, 1, other); !errors.Is(err, listclient.ErrConflict) || !errors.Is(err, listclient.ErrNotDone) {
				t.Errorf("%d other values with the same numbers: %v", len(other), err)
			}
		}
		report := s.paxos("backup", s.File(), filepath.Join(t.TempDir(), "backup"), "--json")
		var got store.BackupReport
		if ok(t, json.Unmarshal([]byte(report), &got)); got.Length != 3 || got.Fragments != 7 {
			t.Errorf("want 3 values, and their data once: %s", report)
		}
		for _, size := range []int{100<<10 + 1, 8 << 20} {
			if _, err := c.Append(s.ctx, document(size)); !errors.Is(err, listclient.ErrNotDone) || !strings.Contains(fmt.Sprint(err), "--max-value") {
				t.Errorf("a value of %d bytes: %v", size, err)
			}
		}
		if length, err := c.Length(s.ctx); length != 3 {
			t.Errorf("%d values: %v", length, err)
		}
	})
}
