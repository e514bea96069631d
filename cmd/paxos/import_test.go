package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testbed"
	"paxos/protocol"
)

func TestAnImportTakesJSONAndPlainTextInEitherOrderOfArguments(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1})
		t.Chdir(t.TempDir())
		cluster := s.File()
		for _, c := range []struct{ name, text, args, want string }{
			{"words", "plain \ttext \r\n\r\n42\r\n\"\r\n\r\n", "CLUSTER words", `"plain \ttext "` + "\n" + `""` + "\n" + `"42"` + "\n" + `"\""`},
			{"json", "42\n\"words\"\n{\"index\": 7, \"value\": -1}\n\n \n", "CLUSTER json --format json", "42\n\"words\"\n-1"},
			{"older", "43", "older CLUSTER", "43"},
			{"numbers", "44\nfour", "CLUSTER numbers --format text", `"44"` + "\n" + `"four"`},
			{"older text", "alpha\nbeta", "- CLUSTER --journal j1", `"alpha"` + "\n" + `"beta"`},
			{"stdin", "45\n", "CLUSTER - --journal j2 --format json", "45"},
			{"utf16", "\xFF\xFEh\x00\xFC\x00\r\x00\n\x00", "CLUSTER utf16", `"hü"`},
			{"mac", "one\rtwo\r", "CLUSTER mac", `"one"` + "\n" + `"two"`},
		} {
			writeFile(t, c.name, c.text)
			before := strings.Count(s.paxos("list", cluster), "\n")
			given(t, c.text, arguments("import "+c.args, "CLUSTER", cluster)...)
			got := strings.Split(s.paxos("list", cluster), "\n")[before:]
			if strings.Join(got, "\n") != c.want+"\n" {
				t.Errorf("%s: the list got %q, want %q", c.name, got, c.want)
			}
		}
		before := s.paxos("list", cluster)
		for text, want := range map[string]string{
			"1\nnone\n":          "line 2",
			"[\n7\n]\n":          "--format text",
			"1\n{\"value\":2}\n": "--format values keeps the objects, and --format json unwraps an export",
			"3.5\n3.\n":          "line 2",
			"gr\xFCn\n":          `line 1: not UTF-8 (byte 0xFC), but perhaps a legacy encoding like Windows-1252`,
			"ok\n\xFF\xFE":       "line 2: not UTF-8",
			"  \n1\n":            "--format",
			"a\x00\n\x00":        "line 1: NUL byte, so the file is probably UTF-16 without a byte-order mark, or UTF-32: save the file as UTF-8",
		} {
			writeFile(t, "bad", text)
			failsWith(t, cli.ExitFailed, []string{"import", cluster, "bad"}, want)
		}
		if after := s.paxos("list", cluster); after != before {
			t.Errorf("refused files appended %q", after[len(before):])
		}
	})
}

func TestAnImportTakesTheClusterFromAPipe(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1})
		t.Chdir(t.TempDir())
		writeFile(t, "values", "46\n")
		ok(t, syscall.Mkfifo("cluster", 0o600))
		go func() { _ = os.WriteFile("cluster", []byte(readFile(t, s.File())), 0) }()
		given(t, "", "import", "cluster", "values")
		s.says("46\n", "list", s.File())
	})
}

func TestAnImportReportsWhenItTakesValuesOutOfObjects(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1})
		const note = `line 2 looks like a line of 'paxos export', so only the field "value" of each object is imported`
		for i, c := range []struct {
			object, format, want string
			noted                bool
		}{
			{`{"index":17,"value":21.5}`, "json", `21.5`, true},
			{`{"value":21.5}`, "json", `21.5`, true},
			{`{"index":17,"value":21.5}`, "values", `{"index":17,"value":21.5}`, false},
			{`{"Index":17,"Value":21.5}`, "auto", `{"Index":17,"Value":21.5}`, false},
		} {
			file := filepath.Join(t.TempDir(), "values")
			writeFile(t, file, "7\n"+c.object+"\n"+c.object+"\n")
			code, _, stderr := call(t, "", "import", s.File(), file, "--format", c.format)
			if notes := strings.Count(stderr, note); code != cli.ExitOK || notes > 1 || (notes == 1) != c.noted {
				t.Errorf("%s as %s: exit code %d, %q", c.object, c.format, code, stderr)
			}
			s.says("7\n"+c.want+"\n"+c.want+"\n", "list", s.File(), "--from", fmt.Sprint(3*i))
		}
	})
}

func TestObjectsThatResembleWrappersSurviveExportAndImport(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s, other := serve(t, servers.Options{Count: 1}), serve(t, servers.Options{Count: 1})
		objects := []string{`{"a":1}`, `{"index":17,"value":21.5}`, `{"Index":17,"Value":21.5}`, `{"value":1,"value":2}`, `{"index":"DAX","value":1}`}
		for _, object := range objects {
			s.paxos("append", s.File(), object, "--quiet")
		}
		want := ""
		for first := range objects { // the first object decides how all are read
			for _, indexes := range []string{"--indexes=false", "--indexes=true"} {
				file := filepath.Join(t.TempDir(), "values")
				_, _, advice := call(t, "", "export", s.File(), "--timeout", "180", "--from", fmt.Sprint(first), indexes, "--out", file)
				args := []string{"import", other.File(), file}
				if strings.Contains(advice, "--format json") {
					failsWith(t, cli.ExitFailed, append(args, "--timeout", "180"), "--format json unwraps an export")
					args = append(args, "--format", "json")
				}
				other.paxos(args...)
				want += strings.Join(objects[first:], "\n") + "\n"
			}
		}
		other.says(want, "list", other.File())
	})
}

func TestAnImportFollowsAPipeUntilASignal(t *testing.T) {
	s := serveProcesses(t, servers.Options{Count: 1})
	dir := t.TempDir()
	path := filepath.Join(dir, "pipe")
	ok(t, syscall.Mkfifo(path, 0o600))
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	if code := inProcess(t).run(interrupted, []string{"import", s.File(), path}, nil, io.Discard, io.Discard); code != cli.ExitFailed {
		t.Errorf("a signal before the pipe has a writer: exit code %d", code)
	}
	pipe, err := os.OpenFile(path, os.O_RDWR, 0)
	ok(t, err)
	defer pipe.Close()
	p := program(t, dir, "import", s.File(), path)
	fmt.Fprint(pipe, "login\n")
	p.until("the first line", func() bool { return s.paxos("list", s.File()) != "" })
	fmt.Fprint(pipe, "order\npaid 25")
	if code := p.stop(); code != cli.ExitFailed || !strings.Contains(p.stderr(), "interrupted after 2 values;") {
		t.Errorf("exit code %d: %s", code, p.stderr())
	}
	for _, c := range []struct {
		rest, want string
		code       int
	}{
		{"", "must repeat the 2 values", cli.ExitOK},
		{"paid 25000\n\xFF\n", "stopped after 3 values: line 4", cli.ExitFailed},
		{"paid 25000\nlog", "line 4 has no newline", cli.ExitOK},
		{"paid 25000\nlogout\n", "sed -un '4,$p'", cli.ExitFailed},
	} {
		code, _, stderr := call(t, "login\norder\n"+c.rest, "import", s.File(), "-", "--journal", path+".import")
		if code != c.code || !strings.Contains(stderr, c.want) {
			t.Errorf("%+v: exit code %d: %s", c, code, stderr)
		}
	}
	s.says("\"login\"\n\"order\"\n\"paid 25000\"\n\"log\"\n", "list", s.File())
}

func TestAnImportFollowsADirtyFileUntilASignal(t *testing.T) {
	s := serveProcesses(t, servers.Options{Count: 1})
	dir := t.TempDir()
	log, err := os.Create(filepath.Join(dir, "app.log"))
	ok(t, err)
	defer log.Close()
	long := strings.Repeat("x", protocol.MaxPayload-2)
	fmt.Fprint(log, "m\xfcller\n"+long+"y\n\xff\npaid 25")
	if code, _, stderr := call(t, "", "import", s.File(), log.Name(), "--follow"); code != cli.ExitFailed || !strings.Contains(stderr, "--lenient") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	out := filepath.Join(dir, "out")
	p := programTo(t, dir, out, "import", s.File(), log.Name(), "--follow", "--lenient", "--json")
	p.until("the first lines", func() bool { return s.paxos("list", s.File()) != "" })
	fmt.Fprint(log, "000\nhalf")
	p.until("the finished line", func() bool { return strings.Contains(s.paxos("list", s.File()), "paid") })
	code := p.stop()
	var report struct{ Appended, Changed int }
	ok(t, json.Unmarshal([]byte(readFile(t, out)), &report))
	if code != cli.ExitOK || report.Appended != 5 || report.Changed != 3 || strings.Count(p.stderr(), "kept as text") != 2 {
		t.Errorf("exit code %d, %+v: %s", code, report, p.stderr())
	}
	s.says(`"m\\xfcller"`+"\n\""+long+"\"\n\"y\"\n"+`"\\xff"`+"\n\"paid 25000\"\n", "list", s.File())

	fmt.Fprint(log, "\xfc\n")
	contains(t, s.paxos("import", s.File(), log.Name(), "--lenient"), "1 bad line kept as text")
	ok(t, log.Truncate(0))
	if code, _, stderr := call(t, "", "import", s.File(), log.Name(), "--follow", "--lenient"); code != cli.ExitFailed || !strings.Contains(stderr, "too short") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestASignalIsAFailureWhileAFollowerWaitsForItsServers(t *testing.T) {
	s := serveProcesses(t, servers.Options{Count: 1})
	dir := t.TempDir()
	path := filepath.Join(dir, "app.log")
	ok(t, os.WriteFile(path, []byte("a\n"), 0o600))
	log, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	ok(t, err)
	defer log.Close()
	p := program(t, dir, "import", s.File(), path, "--follow", "--lenient", "--timeout", "3")
	p.until("the first line", func() bool { return s.paxos("list", s.File()) != "" })
	p.until("its confirmation", func() bool { return strings.Contains(readFile(t, path+".import"), `"done": 1`) })
	s.Process(1).Kill()
	fmt.Fprint(log, "\xfc\n")
	p.until("the second line", func() bool { return strings.Contains(p.stderr(), "line 2") })
	if code := p.stop(); code != cli.ExitFailed || !strings.Contains(p.stderr(), "has read 1 bad line") {
		t.Errorf("exit code %d: %s", code, p.stderr())
	}
}
