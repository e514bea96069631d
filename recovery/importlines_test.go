package recovery

import (
	"io"
	"strings"
	"testing"
)

// Entries cannot be removed from a list, so a comment must not turn the numbers after it into strings.
func TestCommentsInAnImportAreSkippedOrRefused(t *testing.T) {
	for _, c := range []struct {
		format     ImportFormat
		text, want string
	}{
		{JSONLines, "# exported today\n\n1\n  \n// more\n2\n# end\n", "1 2 "},
		{JSONLines, "```jsonl\n1\n```\n", "1 "},
		{AnyFormat, "1\n# more\n\n\"# text\"\n", `1 "# text" `},
		{AnyFormat, "// exported today\n1\n", `"// exported today" line 2: JSON follows what looks like a comment`},
		{AnyFormat, "#tag\nword\n1\n", `"#tag" "word" "1" `},
		{PlainText, "# title\n1\n", `"# title" "1" `},
	} {
		got := ""
		for lines := newValueLines(strings.NewReader(c.text), c.format); ; {
			v, err := lines.next()
			if err != nil {
				if err != io.EOF {
					reason, _, _ := strings.Cut(err.Error(), ";")
					got += reason
				}
				break
			}
			got += v.String() + " "
		}
		if got != c.want {
			t.Errorf("%q: got %s, want %s", c.text, got, c.want)
		}
	}
}

func TestAWrongObjectIsExplainedInTheTermsOfTheFile(t *testing.T) {
	for line, want := range map[string]string{
		`{"index":0.0,"value":1}`: `"index" is 0.0: want a whole number`,
		`{"index":-1,"value":1}`:  `"index" is -1: want a whole number`,
		`{"index":"0","value":1}`: `"index" is "0": want a whole number`,
		`{"idx":0,"value":1}`:     `unknown field "idx"; want a value, or {`,
		`{"index":0,"value":1`:    `the object is incomplete; want a value, or {`,
	} {
		_, err := parseLine([]byte(line))
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v, want %s", line, err, want)
		}
	}
}
