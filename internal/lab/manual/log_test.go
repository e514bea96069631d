package manual

import (
	"bytes"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// logged matches code that logs a warning or an error, and the beginning of its text.
var logged = regexp.MustCompile(`(?:\.Warn|\.Error|\.warn)\((?:[\w.]*[lL]og, )?(?:fmt\.Sprintf\()?"([^"]+)`)

// shouted matches a text in capitals in a list of such texts.
var shouted = regexp.MustCompile(`"([A-Z]{3,} [A-Z ]+[A-Z]): (?:any|whoever)`)

// The manual must have the beginning of every line that
// the processes of a cluster log as a warning or an error.
func TestEveryWarningIsInTheManual(t *testing.T) {
	manual := read(t, "docs/reference/troubleshooting.md")
	found := 0
	for _, room := range []string{"cmd/paxos", "engine", "server", "internal/apply", "internal/node", "internal/server", "internal/transport"} {
		for _, line := range warnings(t, room) {
			found++
			if !strings.Contains(manual, "`"+line) {
				t.Errorf("docs/reference/troubleshooting.md does not explain a line of %s: %s", room, line)
			}
		}
	}
	if found < 15 {
		t.Errorf("found only %d lines", found)
	}
}

// warnings returns the beginnings of the lines that the code in
// a directory logs, up to the first punctuation mark or number.
func warnings(t *testing.T, dir string) (lines []string) {
	t.Helper()
	source := os.DirFS(root(t))
	err := fs.WalkDir(source, dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "maelstrom") {
			return err
		}
		text, err := fs.ReadFile(source, path)
		if err != nil {
			return err
		}
		text = bytes.ReplaceAll(text, []byte("http.Error("), nil) // a response, not a log line
		for _, pattern := range []*regexp.Regexp{logged, shouted} {
			for _, m := range pattern.FindAllStringSubmatch(string(text), -1) {
				line, _, _ := strings.Cut(strings.ReplaceAll(m[1], "%s", "..."), ":")
				line, _, _ = strings.Cut(line, ";")
				line, _, _ = strings.Cut(line, ",")
				lines = append(lines, strings.TrimSpace(line))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return lines
}
