package report

import (
	"os"
	"path/filepath"
	"testing"
)

// rewritten returns a page after the example was written into it.
func rewritten(t *testing.T, page string) (string, error) {
	path := filepath.Join(t.TempDir(), "page.md")
	must(t, os.WriteFile(path, []byte(page), 0o644))
	result := example().WritePage(path)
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
		if got, err := rewritten(t, old); err != nil || got != want {
			t.Errorf("error %v, page\n%s", err, got)
		}
	}
}

func TestAPageThatCannotBeFilledIsLeftAlone(t *testing.T) {
	for _, old := range []string{"no markers\n", "<!-- bench: host -->\n<!-- end -->\n<!-- bench: zones -->\nold\n<!-- end -->\n"} {
		if got, err := rewritten(t, old); err == nil || got != old {
			t.Errorf("error %v, page\n%s", err, got)
		}
	}
}
