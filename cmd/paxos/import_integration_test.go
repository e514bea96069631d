//go:build integration

package main

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
)

func TestTheRemedyForAJournalOfBrokenUTF16DoublesNothing(t *testing.T) {
	needs.Programs(t, "iconv")
	s := serveProcesses(t, servers.Options{Count: 1})
	t.Chdir(t.TempDir())
	flags := []string{"--format", "text", "--lenient"}
	importLog := append([]string{"import", s.File(), "log"}, flags...)

	// This gives the values and the journal that release 0.7 made of the first three lines of the file below.
	writeFile(t, "log", "a\nb\xED\xA0\xBD\nc\n")
	given(t, "", importLog...)
	writeFile(t, "log", "\xFF\xFEa\x00\n\x00b\x00\x3D\xD8\n\x00c\x00\n\x00d\x00\n\x00\xFC\x00\n\x00")
	code, _, refusal := call(t, "", importLog...)
	filter := regexp.MustCompile(`iconv .* FILE \| tail -n \+N`).FindString(refusal)
	if code != cli.ExitFailed || filter == "" || !strings.Contains(refusal, "If the original is gone or is refused, too, find the first line N") {
		t.Fatalf("exit code %d: %s", code, refusal)
	}

	cmd := exec.Command("sh", "-c", strings.NewReplacer("FILE", "log", "+N", "+4").Replace(filter))
	cmd.Stderr = os.Stderr
	rest, err := cmd.Output()
	ok(t, err)
	given(t, string(rest), append([]string{"import", s.File(), "-", "--journal", "new"}, flags...)...)
	s.says("a\nb\\xed\\xa0\\xbd\nc\nd\nü\n", "list", s.File(), "--format", "text")
}
