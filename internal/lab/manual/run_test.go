package manual

import (
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/doctest"
)

func root(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func pages(t *testing.T) []*doctest.Page {
	t.Helper()
	pages, err := doctest.Pages(root(t))
	if err != nil {
		t.Fatal(err)
	}
	return pages
}

// reasons are the valid reasons for not running a block of commands, with the maximum number
// of blocks for each. Before a number is increased, the page should be written differently.
var reasons = map[string]int{
	"it takes minutes":               6,
	"CI has a step for it":           2,
	"it is what runs this test":      1,
	"it needs Maelstrom":             1,
	"it needs Jepsen":                1,
	"the manifest's test follows it": 5,
	"it needs elle-cli":              1,
	"it changes the host":            3,
}

// Each block that is not run must have one of the reasons above. Their number must not grow.
func TestWhatIsNotRunHasAReason(t *testing.T) {
	count := make(map[string]int)
	for _, p := range pages(t) {
		for _, b := range p.Blocks {
			if b.NotRun == "" {
				continue
			}
			first, _, _ := strings.Cut(b.Text, "\n")
			t.Logf("not run, %s: %s:%d: %s", b.NotRun, p.Path, b.Line, first)
			count[b.NotRun]++
		}
	}
	for reason, n := range count {
		if n > reasons[reason] {
			t.Errorf("%d blocks are not run because %q, and at most %d may be", n, reason, reasons[reason])
		}
	}
}

// A newcomer pastes whole blocks, so these pages may have no prompts, and no steps that only the test takes.
func TestTheFirstPagesCanBePasted(t *testing.T) {
	found := 0
	for _, p := range pages(t) {
		if p.Path != "README.md" && p.Path != "docs/start/quickstart.md" {
			continue
		}
		if len(p.Blocks) > 0 {
			found++
		}
		for _, b := range p.Blocks {
			if b.Hidden || b.Language == "console" {
				t.Errorf("%s:%d: want all commands in a block of sh, and their output in a block of text", p.Path, b.Line)
			}
		}
	}
	if found != 2 {
		t.Errorf("%d of the two pages were found", found)
	}
}
