package compat

import (
	_ "embed"
	"slices"
	"strings"
	"testing"
)

//go:embed list.txt
var list string

// Keep fails a test unless now contains exactly the names that list.txt has
// for the kind. A line of list.txt is a kind and a name: "route GET /v1/list".
func Keep(t testing.TB, kind string, now []string) {
	t.Helper()
	compare(t, kind, now, func(promised string) bool { return slices.Contains(now, promised) })
}

// compare fails a test for each promised name that is not kept, and for each name not yet listed.
func compare(t testing.TB, kind string, now []string, kept func(promised string) bool) {
	t.Helper()
	promised := promisedOf(kind)
	for _, name := range promised {
		if !kept(name) {
			t.Errorf("%s %s: users rely on it, and it is gone: bring it back, or delete its line in list.txt and add an upgrade step to CHANGELOG.md", kind, name)
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(now))) {
		if !slices.Contains(promised, name) {
			t.Errorf("new: add this line to internal/lab/testutil/compat/list.txt: %s %s", kind, name)
		}
	}
}

func promisedOf(kind string) (names []string) {
	for line := range strings.Lines(list) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), kind+" "); ok {
			names = append(names, name)
		}
	}
	return names
}
