package report

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"paxos/internal/lab/compare/measure"
)

// marked matches a generated part of a page, the command that generates it, if any, and its name.
var marked = regexp.MustCompile(`(?s)<!-- bench: (?:(\w+)/)?(\S+) -->\n.*?<!-- end -->\n`)

// WritePage replaces the text between each `<!-- bench: NAME -->` and `<!-- end -->` in a page. The
// report of a subcommand replaces only the parts marked COMMAND/NAME, and no other report replaces those.
// NAME is a condition, or one of the names in the method part. After an error, the page is unchanged.
func (r Report) WritePage(path string) error {
	old, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("write the report into a page: %w", err)
	}
	found := false
	var missing []string
	page := marked.ReplaceAllStringFunc(string(old), func(part string) string {
		match := marked.FindStringSubmatch(part)
		if match[1] != r.Command {
			return part
		}
		found = true
		text := r.part(match[2])
		if text == "" {
			missing = append(missing, match[2])
		}
		marker, _, _ := strings.Cut(part, "\n")
		return fmt.Sprintf("%s\n\n%s\n<!-- end -->\n", marker, text)
	})
	if !found {
		return fmt.Errorf("write the report into %s: no <!-- bench: NAME --> with an <!-- end --> for this report", path)
	}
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
	case "losses":
		return r.losses()
	case "fail-over":
		return r.failOvers()
	case "reads":
		return r.reads()
	case "crowds":
		return r.crowds()
	case "beside":
		return r.besideReaders()
	case "writes":
		return r.singleWrites()
	case "catch-up":
		return r.catchUps()
	case "tasks":
		return r.bulkTasks()
	case "runs":
		return r.longRuns()
	case "stalls":
		return r.stalls()
	case "logs":
		return r.logs()
	case "clients":
		return r.clients()
	case "idle":
		return r.idle()
	}
	if slices.ContainsFunc(r.Conditions, func(c measure.ConditionInfo) bool { return c.Name == name }) {
		return r.summary(name)
	}
	return ""
}
