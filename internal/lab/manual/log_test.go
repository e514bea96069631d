package manual

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// loggingPackages are the folders with the code that runs in the processes of a cluster.
var loggingPackages = []string{
	"cmd/paxos/", "engine/", "server/",
	"internal/apply/", "internal/discovery/", "internal/node/", "internal/server/", "internal/sys/logger/", "internal/transport/",
}

// remedyInText has the lines that state their remedy in their text instead of
// in a field "remedy": the beginning of each, and the words that are the remedy.
var remedyInText = map[string]string{
	"CLIENTS ARE NOT AUTHENTICATED":         "set --token-file",
	"METRICS ARE NOT PROTECTED":             "allow only monitoring in the firewall",
	"SERVERS ARE NOT AUTHENTICATED":         "remove --insecure",
	"TLS IS OFF":                            "set --tls-cert and --tls-key",
	"datagrams are NOT AUTHENTICATED":       "generate a key with paxos keygen",
	"ignored a method of the state machine": "check its type",
	"key file is readable by other users":   "run chmod",
	"only the loopback interface is up":     "set --interface",
	"the state machine panicked":            "until the program can apply this command",
	"this ... was removed from the cluster": "may be stopped",
	"two hosts have the same id":            "change the port of one of them",

	"started at another address than the one that the others know": "paxos member move",
}

var (
	// logged matches a call that logs a warning or an error, from the name of its method on, and the beginning of its text.
	logged = regexp.MustCompile(`^(?:Warn|Error|warn)\((?:[\w.]*[lL]og, )?(?:fmt\.Sprintf\()?"([^"]+)`)
	// shouted matches a text that begins in capitals. Such texts are in a table, apart from the call that logs them.
	shouted = regexp.MustCompile(`^"([A-Z]{3,} [A-Z ]+[A-Z]): any`)
)

// Each line that the processes of a cluster log as a warning
// or an error must state its remedy, or be explained in the manual.
func TestEveryWarningStatesItsRemedyOrIsInTheManual(t *testing.T) {
	const page = "docs/reference/troubleshooting.md"
	manual := read(t, page)
	stale := maps.Clone(remedyInText)
	all := warnings(t)
	for _, w := range all {
		remedy, listed := remedyInText[w.beginning]
		switch {
		case strings.Contains(manual, "`"+w.beginning), strings.Contains(w.source, `"remedy",`):
		case listed && strings.Contains(w.source, remedy):
			delete(stale, w.beginning)
		default:
			t.Errorf("%s: the line %q states no remedy, and %s does not explain it", w.file, w.beginning, page)
		}
	}
	for beginning, remedy := range stale {
		t.Errorf("remedyInText has a stale entry: no line %q with the words %q needs it", beginning, remedy)
	}
	if len(all) < 15 {
		t.Errorf("found only %d lines", len(all))
	}
}

// warning is a line that is logged as a warning or an error.
type warning struct {
	file      string
	beginning string // of its text, up to the first colon, semicolon or comma
	source    string // the code with its text and its fields
}

// warnings returns the warnings of loggingPackages.
func warnings(t *testing.T) (all []warning) {
	t.Helper()
	for _, file := range sourceFiles(t) {
		logs := slices.ContainsFunc(loggingPackages, func(dir string) bool { return strings.HasPrefix(file, dir) })
		if !logs || !strings.HasSuffix(file, ".go") || strings.Contains(file, "maelstrom") {
			continue
		}
		text := read(t, file)
		syntax, err := parser.ParseFile(token.NewFileSet(), file, text, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		match := func(pattern *regexp.Regexp, from, to token.Pos) {
			source := text[from-syntax.FileStart : to-syntax.FileStart]
			if m := pattern.FindStringSubmatch(source); m != nil {
				line := strings.ReplaceAll(m[1], "%s", "...")
				if end := strings.IndexAny(line, ":;,"); end >= 0 {
					line = line[:end]
				}
				all = append(all, warning{file: file, beginning: strings.TrimSpace(line), source: source})
			}
		}
		for node := range ast.Preorder(syntax) {
			switch node := node.(type) {
			case *ast.CallExpr:
				if method, ok := node.Fun.(*ast.SelectorExpr); ok {
					match(logged, method.Sel.Pos(), node.End())
				}
			case *ast.BasicLit:
				match(shouted, node.Pos(), node.End())
			}
		}
	}
	return all
}
