package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// The README and the manual promise both.
func TestTheNodeHas200LinesAndUsesNoRuntime(t *testing.T) {
	source, err := os.ReadFile("main.go")
	must(t, err)
	code := 0
	for line := range strings.Lines(string(source)) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "//") {
			code++
		}
	}
	if code > 200 {
		t.Errorf("main.go has %d lines that are neither empty nor comments", code)
	}
	if path := regexp.MustCompile(`"paxos/(node|engine|server|transport|internal).*"`).Find(source); path != nil {
		t.Errorf("main.go imports %s", path)
	}
}
