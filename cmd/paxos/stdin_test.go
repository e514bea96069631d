package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"syscall"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/store"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/needs"
)

// given runs the program with text on standard input, and returns its output.
func given(t *testing.T, stdin string, args ...string) string {
	t.Helper()
	code, stdout, stderr := call(t, stdin, args...)
	if code != cli.ExitOK {
		t.Fatalf("paxos %s: exit code %d: %s", strings.Join(args, " "), code, stderr)
	}
	return stdout
}

// arguments splits a line into words. Then it replaces placeholders with paths, which may contain spaces.
func arguments(line string, placeholdersAndPaths ...string) []string {
	paths := strings.NewReplacer(placeholdersAndPaths...)
	words := strings.Fields(line)
	for i := range words {
		words[i] = paths.Replace(words[i])
	}
	return words
}

// prints runs a command that must succeed, with these texts in its output.
func prints(t *testing.T, args []string, texts ...string) {
	t.Helper()
	stdout := given(t, "", args...)
	for _, text := range texts {
		if !strings.Contains(stdout, text) {
			t.Errorf("paxos %s: %s; want %q", strings.Join(args, " "), stdout, text)
		}
	}
}

// failsWith runs a command that must fail with an exit
// code, and with these texts in its error message.
func failsWith(t *testing.T, want int, args []string, texts ...string) {
	t.Helper()
	code, _, stderr := call(t, "", args...)
	for _, text := range append(texts, "") { // the code counts without a text, too
		if code != want || !strings.Contains(stderr, text) {
			t.Errorf("paxos %s: exit code %d, %s; want %d and %q", strings.Join(args, " "), code, stderr, want, text)
		}
	}
}

// wrongUsage runs commands that must exit with 2 and print only an error. A case has the arguments,
// separated by single spaces, and a part of the error.
func wrongUsage(t *testing.T, cases [][2]string) {
	t.Helper()
	for _, c := range cases {
		code, stdout, stderr := call(t, "", strings.Split(c[0], " ")...)
		if code != cli.ExitUsage || !strings.Contains(stderr, c[1]) || stdout != "" {
			t.Errorf("paxos %s: exit code %d, stdout %q, stderr %q; want 2, nothing, and %q", c[0], code, stdout, stderr, c[1])
		}
	}
}

func TestAMinusIsStandardInputOrOutput(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1})
		file := readFile(t, s.File())
		dir := t.TempDir()
		t.Chdir(dir)

		// Cluster files.
		given(t, file, "append", "-", "7")
		given(t, file, "status", "-")
		given(t, file, "member", "list", "-")
		if got := given(t, file, "list", "-"); got != "7\n" {
			t.Errorf("the list is %q", got)
		}
		if got := given(t, file, "export", "-", "--out", "-"); got != "7\n" {
			t.Errorf("the exported list is %q", got)
		}
		if code, _, stderr := call(t, file, "import", "-", "-", "--journal", "j"); code != cli.ExitUsage || !strings.Contains(stderr, "standard input is read for something else") {
			t.Errorf("cluster file and values both on stdin: exit code %d, %s", code, stderr)
		}

		// Backups.
		code, made, stderr := call(t, "", "backup", s.File(), "-")
		if code != cli.ExitOK || !strings.Contains(stderr, "standard output: valid; 1 value ") {
			t.Errorf("backup to stdout: exit code %d, %s", code, stderr)
		}
		var read store.BackupReport
		ok(t, json.Unmarshal([]byte(given(t, made, "backup", "--verify", "-", "--json")), &read))
		if read.Length != 1 || int(read.Bytes) != len(made) {
			t.Errorf("read %+v of %d bytes", read, len(made))
		}
		if code, _, stderr := call(t, made[:len(made)-9], "backup", "--verify", "-"); code != cli.ExitCorrupt || !strings.Contains(stderr, "standard input: ") {
			t.Errorf("a truncated backup: exit code %d, %s", code, stderr)
		}
		node, store := freeAddress(t), filepath.Join(dir, "store")
		given(t, made, "restore", "-", store, "--new-cluster", "--node", node, "--yes")
		if got := given(t, "", "export", store); got != "7\n" {
			t.Errorf("the restored list is %q", got)
		}
		left, err := os.ReadDir(dir)
		ok(t, err)
		if len(left) != 1 {
			t.Errorf("files were created: %v", left)
		}
	})
}

func TestStandardInputIsReadOnce(t *testing.T) {
	t.Chdir(t.TempDir())
	for args, want := range map[string]string{
		"client --id 1 --interface lo --config -":              "standard input is read for something else already",
		"client --id 1 --interface lo --config - --key-file -": "standard input is read for something else already",
		"start-servers - --token-file -":                       "name a file",
		"import servers -":                                     "requires --journal FILE",
		"import servers values --journal -":                    "--journal",
	} {
		writeFile(t, "servers", "127.0.0.1:1")
		writeFile(t, "values", "1")
		if code, _, stderr := call(t, testConfig, strings.Fields(args)...); code != cli.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("paxos %s: exit code %d, %s; want %q", args, code, stderr, want)
		}
	}
}

// Tests run commands in parallel. None of them may get the input of another.
func TestCommandsOfParallelTestsReadTheirOwnInput(t *testing.T) {
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			key := fmt.Sprintf("key%d", i)
			for range 3 {
				if _, _, stderr := call(t, key+" 1\n", "acceptor", "--id", "1", "--config", "-"); !strings.Contains(stderr, key) {
					t.Errorf("the input had %s: %s", key, stderr)
				}
			}
		})
	}
	all.Wait()
}

func TestABackupIsNotWrittenToATerminal(t *testing.T) {
	var stderr strings.Builder
	terminal, _ := needs.Terminal(t)
	code := inProcess(t).run(t.Context(), []string{"backup", "127.0.0.1:1", "-"}, strings.NewReader(""), terminal, &stderr)
	if code != cli.ExitUsage || !strings.Contains(stderr.String(), "standard output is a terminal") {
		t.Errorf("exit code %d, %s", code, &stderr)
	}
}

// endsWithoutReader checks the exit code of a command whose reader has exited.
func endsWithoutReader(t *testing.T, want int, args ...string) {
	t.Helper()
	var stderr strings.Builder
	closed := writerFunc(func([]byte) (int, error) { return 0, syscall.EPIPE })
	if code := inProcess(t).run(t.Context(), args, nil, closed, &stderr); code != want {
		t.Errorf("%v without a reader: exit code %d, want %d: %s", args, code, want, &stderr)
	}
}

// ends runs a command that must end with an exit code and have a text on stderr. It returns stdout.
func ends(t *testing.T, want int, text string, args ...string) string {
	t.Helper()
	code, stdout, stderr := call(t, "", args...)
	if code != want || !strings.Contains(stderr, text) {
		t.Fatalf("paxos %s: exit code %d, stdout %.300q, stderr %q; want %d and %q", strings.Join(args, " "), code, stdout, stderr, want, text)
	}
	return stdout
}

func contains(t *testing.T, got string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(got, want) {
			t.Errorf("%.500q lacks %q", got, want)
		}
	}
}
