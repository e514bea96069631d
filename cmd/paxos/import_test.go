package main

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/local/servers"
)

func TestAnImportTakesJSONAndPlainTextInEitherOrderOfArguments(t *testing.T) {
	s := serve(t, servers.Options{Count: 1})
	t.Chdir(t.TempDir())
	cluster := s.File()
	for _, c := range []struct{ name, text, args, want string }{
		{"words", "plain \ttext \r\n\r\n42\r\n\"\r\n\r\n", "CLUSTER words", `"plain \ttext "` + "\n" + `""` + "\n" + `"42"` + "\n" + `"\""`},
		{"json", "42\n\"words\"\n{\"index\": 7, \"value\": -1}\n\n \n", "CLUSTER json", "42\n\"words\"\n-1"},
		{"older", "43", "older CLUSTER", "43"},
		{"numbers", "44\nfour", "CLUSTER numbers --format text", `"44"` + "\n" + `"four"`},
		{"older text", "alpha\nbeta", "- CLUSTER --journal j1", `"alpha"` + "\n" + `"beta"`},
		{"stdin", "45\n", "CLUSTER - --journal j2 --format json", "45"},
		{"utf16", "\xFF\xFEh\x00\xFC\x00\r\x00\n\x00", "CLUSTER utf16", `"hü"`},
		{"mac", "one\rtwo\r", "CLUSTER mac", `"one"` + "\n" + `"two"`},
	} {
		writeFile(t, c.name, c.text)
		before := strings.Count(s.paxos("list", cluster), "\n")
		given(t, c.text, append([]string{"import"}, strings.Fields(strings.Replace(c.args, "CLUSTER", cluster, 1))...)...)
		got := strings.Split(s.paxos("list", cluster), "\n")[before:]
		if strings.Join(got, "\n") != c.want+"\n" {
			t.Errorf("%s: the list got %q, want %q", c.name, got, c.want)
		}
	}
	before := s.paxos("list", cluster)
	for text, want := range map[string]string{
		"1\nnone\n":             "line 2",
		"[\n7\n]\n":             "--format text",
		"3.5\n3.\n":             "line 2",
		"gr\xFCn\n":             `line 1: not UTF-8 but a legacy encoding, like Windows-1252, where byte 0xFC is 'ü'`,
		"ok\n\xFF\xFE":          "line 2: not UTF-8",
		"  \n1\n":               "--format",
		"\xFF\xFE\x00\xD8a\x00": "line 1: broken UTF-16",
	} {
		writeFile(t, "bad", text)
		failsWith(t, cli.ExitFailed, []string{"import", cluster, "bad"}, want)
	}
	if after := s.paxos("list", cluster); after != before {
		t.Errorf("refused files appended %q", after[len(before):])
	}
}

func TestAnImportTakesTheClusterFromAPipe(t *testing.T) {
	s := serve(t, servers.Options{Count: 1})
	t.Chdir(t.TempDir())
	writeFile(t, "values", "46\n")
	ok(t, syscall.Mkfifo("cluster", 0o600))
	go func() { _ = os.WriteFile("cluster", []byte(readFile(t, s.File())), 0) }()
	given(t, "", "import", "cluster", "values")
	s.says("46\n", "list", s.File())
}
