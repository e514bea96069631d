//go:build integration

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/store"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
)

func TestABackupUnderLoadIsRestoredElsewhere(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Args: []string{"--checkpoint-bytes", "4000"}})
		l := s.load(1, 1, 2, 3)
		l.await(1500) // more than a chunk
		dir := t.TempDir()
		file, node := filepath.Join(dir, "list.backup"), freeAddress(t)
		before := int(l.acked.Load())
		var made, read store.BackupReport
		ok(t, json.Unmarshal([]byte(s.paxos("backup", s.File(), file, "--json")), &made))
		contains(t, s.paxos("backup", s.DataDir(1), file+"-2"), ": valid;")
		l.await(int64(before) + 5) // appends continue
		l.stop()
		ok(t, json.Unmarshal([]byte(s.paxos("backup", "--verify", file, "--json")), &read))
		if !reflect.DeepEqual(made, read) || int(made.Length) < before {
			t.Errorf("%d values were acknowledged before; made %+v, read %+v", before, made, read)
		}
		failsWith(t, cli.ExitUsage, []string{"backup", s.File(), file}, "there already")

		// Restore elsewhere, as a new cluster.
		elsewhere, store := filepath.Join(dir, "elsewhere"), filepath.Join(dir, "store")
		writeFile(t, elsewhere, node)
		failsWith(t, cli.ExitUsage, []string{"restore", file, store, "--new-cluster", "--node", node}, "--yes")
		s.paxos("restore", file, store, "--new-cluster", "--node", node, "--yes")
		s.startOther(elsewhere, node, store)
		s.says(numbers(1, int(made.Length)), "list", elsewhere)
		s.says(strconv.FormatUint(made.Length, 10)+"\n", "append", elsewhere, "7", "--quiet")

		// Restore in its own cluster, as a new member.
		fourth, address := filepath.Join(dir, "fourth"), freeAddress(t)
		failsWith(t, cli.ExitRefused, []string{"restore", file, fourth, "--cluster", elsewhere, "--node", address, "--yes"})
		s.paxos("restore", file, fourth, "--cluster", s.File(), "--node", address, "--yes")
		s.startOther(s.File(), address, fourth)
		s.settled(s.File(), 1, 2, 3, 4)
		own := filepath.Join(dir, "own")
		writeFile(t, own, address)
		s.says(s.paxos("list", s.File()), "list", own)
	})
}

func TestADamagedBackupIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1})
		s.appendAll(1, 20)
		dir := t.TempDir()
		file := filepath.Join(dir, "list.backup")
		s.paxos("backup", s.Address(1), file)
		data, err := os.ReadFile(file)
		ok(t, err)
		data[len(data)/2] ^= 1
		ok(t, os.WriteFile(file, data, 0o644))
		store := filepath.Join(dir, "store")
		for _, args := range [][]string{
			{"backup", "--verify", file},
			{"restore", file, store, "--new-cluster", "--node", "127.0.0.1:1", "--yes"},
		} {
			failsWith(t, cli.ExitCorrupt, args, "offset")
		}
		if _, err := os.Stat(store); err == nil {
			t.Error("a store was created")
		}
	})
}

// Values of all kinds are exported from one cluster and imported
// into another one. The import is killed and restarted.
func TestExportAndImportGoRound(t *testing.T) {
	from, to := serveProcesses(t, servers.Options{Count: 1}), serveProcesses(t, servers.Options{Count: 1})
	dir := t.TempDir()
	var text strings.Builder
	for n := range 12000 {
		text.WriteString([...]string{
			strconv.Itoa(n), "-" + strings.Repeat("123456789", 1+n%9), `"text"`, `"ü, 漢字, 😀, \"quoted\", \u0000\n"`, `""`, `"7"`,
		}[n%6] + "\n")
	}
	values, exported := filepath.Join(dir, "values"), filepath.Join(dir, "exported")
	writeFile(t, values, text.String())
	from.paxos("import", values, from.File())
	from.paxos("export", from.File(), "--out", exported)
	want := from.paxos("list", from.File())
	if got := readFile(t, exported); got != want || strings.Count(got, "\n") != 12000 {
		t.Errorf("exported %d values, %d bytes; the list has %d", strings.Count(got, "\n"), len(got), len(want))
	}

	killed := program(t, dir, "import", exported, to.File())
	killed.until("the import to have begun", func() bool {
		code, stdout, _ := call(t, "", "export", to.Address(1), "--limit", "1")
		return code == cli.ExitOK && stdout != ""
	})
	_ = killed.cmd.Process.Kill()
	killed.wait()
	to.paxos("import", exported, to.File())
	to.paxos("import", exported, to.File()) // already complete, so nothing changes
	if got := to.paxos("list", to.File()); got != want {
		t.Errorf("imported %d values of 12000, or different ones", strings.Count(got, "\n"))
	}

	if got := to.paxos("export", to.File(), "--from", "1", "--limit", "2", "--indexes"); got != `{"index":1,"value":-123456789123456789}`+"\n"+`{"index":2,"value":"text"}`+"\n" {
		t.Errorf("with indexes: %s", got)
	}
	ok(t, to.Process(1).Stop()) // cleanly, so that its checkpoint has all values
	if got := to.paxos("export", to.DataDir(1)); got != want {
		t.Errorf("the directory has %d values of 12000, or different ones", strings.Count(got, "\n"))
	}
	file := filepath.Join(dir, "of-the-folder")
	var made store.BackupReport
	ok(t, json.Unmarshal([]byte(to.paxos("backup", to.DataDir(1), file, "--json")), &made))
	if made.Length != 12000 {
		t.Errorf("a backup of the folder has %+v", made)
	}
}
