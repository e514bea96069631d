package report

import (
	"encoding/json"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// rewritten returns a page after a report was written into it.
func rewritten(t *testing.T, r Report, page string) (string, error) {
	path := filepath.Join(t.TempDir(), "page.md")
	must(t, os.WriteFile(path, []byte(page), 0o644))
	result := r.WritePage(path)
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text), result
}

func TestAPageGetsEachPartBetweenItsMarkersAndKeepsTheRest(t *testing.T) {
	page := func(host, losses string) string {
		return "a\n<!-- bench: host -->\n" + host + "<!-- end -->\nb\n<!-- bench: losses -->\n" + losses + "<!-- end -->\nc\n"
	}
	want := page("\n"+example().summary("host")+"\n", "\n"+example().losses()+"\n")
	for _, old := range []string{page("old figures\n", ""), want} {
		if got, err := rewritten(t, example(), old); err != nil || got != want {
			t.Errorf("error %v, page\n%s", err, got)
		}
	}
}

func TestAReportFillsOnlyThePartsOfItsCommand(t *testing.T) {
	const writes, readers = "<!-- bench: setup -->\nold\n<!-- end -->\n", "<!-- bench: readers/setup -->\nold\n<!-- end -->\n"
	for command, kept := range map[string]string{"": readers, "readers": writes} {
		r := example()
		r.Command = command
		got, err := rewritten(t, r, writes+readers)
		if err != nil || !strings.Contains(got, kept) || strings.Count(got, "old") != 1 || !strings.Contains(got, "readers/setup") {
			t.Errorf("command %q: error %v, page\n%s", command, err, got)
		}
	}
}

func TestAPageThatCannotBeFilledIsLeftAlone(t *testing.T) {
	for _, old := range []string{"no markers\n", "<!-- bench: host -->\n<!-- end -->\n<!-- bench: zones -->\nold\n<!-- end -->\n"} {
		if got, err := rewritten(t, example(), old); err == nil || got != old {
			t.Errorf("error %v, page\n%s", err, got)
		}
	}
}

func TestThePublishedPageShowsThePublishedResultsWithAllLosses(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/performance.md")
	must(t, err)
	for _, name := range []string{"result", "single", "readers", "bulk", "long", "wal", "clients"} {
		text, err := os.ReadFile("../../../../docs/comparison/" + name + ".json")
		must(t, err)
		var r Report
		must(t, json.Unmarshal(text, &r))
		if got, err := rewritten(t, r, string(page)); err != nil || got != string(page) {
			t.Errorf("the page differs from %s.json (error %v); rewrite it with `go run . show --page`", name, err)
		}
		marker := "<!-- bench: " + path.Join(r.Command, "losses") + " -->"
		if len(r.Systems) > 1 && !strings.Contains(string(page), marker) {
			t.Errorf("the page lacks %s", marker)
		}
	}
}
