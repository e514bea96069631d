package report

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"paxos/bench/compare"
)

// marked matches a generated part of a page, and its name.
var marked = regexp.MustCompile(`(?s)<!-- bench: (\S+) -->\n.*?<!-- end -->\n`)

// WritePage replaces the text between each `<!-- bench: NAME -->` and `<!-- end -->` in a page. NAME is
// setup, systems, cells, losses, fail-over, or a condition. After an error, the page is unchanged.
func (r Report) WritePage(path string) error {
	old, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("write the report into a page: %w", err)
	}
	if !marked.Match(old) {
		return fmt.Errorf("write the report into %s: no <!-- bench: NAME --> with an <!-- end -->", path)
	}
	var missing []string
	page := marked.ReplaceAllStringFunc(string(old), func(part string) string {
		name := marked.FindStringSubmatch(part)[1]
		text := r.part(name)
		if text == "" {
			missing = append(missing, name)
		}
		return fmt.Sprintf("<!-- bench: %s -->\n\n%s\n<!-- end -->\n", name, text)
	})
	if len(missing) > 0 {
		return fmt.Errorf("write the report into %s: not measured: %s", path, strings.Join(missing, ", "))
	}
	return os.WriteFile(path, []byte(page), 0o644)
}

// part returns a generated part of a page, or nothing if the report has none of that name.
func (r Report) part(name string) string {
	switch name {
	case "setup":
		return r.setup()
	case "systems":
		return r.systems()
	case "cells":
		return r.cells()
	case "losses":
		return r.losses()
	case "fail-over":
		return r.failOvers()
	}
	if slices.ContainsFunc(r.Conditions, func(c compare.ConditionInfo) bool { return c.Name == name }) {
		return r.summary(name)
	}
	return ""
}
