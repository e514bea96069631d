package terminal

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/needs"
)

func TestAShellReadsTheSameArguments(t *testing.T) {
	needs.Linux(t, "it runs bash")
	arguments := []string{"", "my data", "it's", "~", "#1", "{a,b}", "$HOME", "a\nb", "caf\xe9", "é ü"}
	for c := range rune(127) {
		arguments = append(arguments, string(c+1))
	}
	out, err := exec.Command("bash", "-c", `printf '%s\0' `+ShellWords(arguments...)).Output()
	if got := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00"); err != nil || !slices.Equal(got, arguments) {
		t.Errorf("got %q, want %q: %v", got, arguments, err)
	}
}

func TestOrdinaryArgumentsGetNoQuotes(t *testing.T) {
	if got := ShellWords("paxos-data/server-1", "127.0.0.1:5001", "/home/zoë/a_b"); got != "paxos-data/server-1 127.0.0.1:5001 /home/zoë/a_b" {
		t.Error(got)
	}
}
