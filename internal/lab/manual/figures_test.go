package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Each headline must be the first figure of the list servers in the section to which it links, which `make compare` rewrites.
func TestTheFiguresOfTheReadmeAreTheMeasuredOnes(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile(filepath.Join(root(t), path))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	firstFigure := regexp.MustCompile(`\| paxos-servers .*?\| +([\d.,]+) \|`)
	measured := make(map[string]string) // by the anchor of the section
	for section := range strings.SplitSeq(read("docs/reference/performance.md"), "\n### ") {
		heading, _, _ := strings.Cut(section, "\n")
		if match := firstFigure.FindStringSubmatch(section); match != nil {
			measured[strings.ReplaceAll(strings.ToLower(heading), " ", "-")] = match[1]
		}
	}
	headlines := regexp.MustCompile(`performance\.md#([\w-]+)\).*\| ([\d.,]+) `).FindAllStringSubmatch(read("README.md"), -1)
	if len(headlines) == 0 {
		t.Fatal("README.md has no table of figures")
	}
	for _, match := range headlines {
		if anchor, figure := match[1], match[2]; figure != measured[anchor] {
			t.Errorf("README.md has %s, but performance.md#%s has %q: update the README", figure, anchor, measured[anchor])
		}
	}
}
