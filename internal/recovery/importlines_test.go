package recovery

import (
	"io"
	"os"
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
		{AnyFormat, "1\n#note\n#TODO\n#2\n3\n", `1 3 `},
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
		`{"index":0.0,"value":1}`:  `"index" is 0.0: want a whole number`,
		`{"index":-1,"value":1}`:   `"index" is -1: want a whole number`,
		`{"index":"0","value":1}`:  `"index" is "0": want a whole number`,
		`{"idx":0,"value":1}`:      `unknown field "idx"; want a value, or {`,
		`{"index":null,"value":1}`: `"index" is null: want a whole number`,
		`{"Value":1}`:              `unknown field "Value"; want a value, or {`,
		`{"value":1,"value":2}`:    `field "value" appears twice; want a value, or {`,
		`{"value":1}}`:             `text follows the object; want a value, or {`,
		`{"value":1,`:              `the object is incomplete; want a value, or {`,
		`{"index":0,"value":1`:     `the object is incomplete; want a value, or {`,
	} {
		_, err := (&valueLines{line: 2, firstObject: 1, wrapped: true}).parse([]byte(line))
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v, want %s", line, err, want)
		}
	}
}

func TestTheFirstObjectDecidesWhetherObjectsWrapValues(t *testing.T) {
	for _, c := range []struct {
		format     ImportFormat
		text, want string
	}{
		{AnyFormat, `{"user": "ada"} | {"value": 1} | null | [1.50]`, `{"user":"ada"} {"value":1} null [1.50] EOF`},
		{AnyFormat, `{"value": 1, "unit": "kg"} | {"value": 2}`, `{"value":1,"unit":"kg"} {"value":2} EOF`},
		{JSONLines, `7 | {"value": null} | {"index": 2, "value": {"value": 3}}`, `7 null {"value":3} EOF`},
		{JSONValues, `{"value": 1} | # a comment | {"user": "ada"}`, `{"value":1} {"user":"ada"} EOF`},
		{JSONLines, `{"value": 1} | {"user": "ada"}`, `1 line 2: unknown field "user"; want a value, or {"index": N, "value": VALUE}, as in line 1; to import objects as they are, use --format values; --lenient keeps such lines as text`},
	} {
		lines, got := newValueLines(strings.NewReader(strings.ReplaceAll(c.text, " | ", "\n")), c.format), ""
		v, err := lines.next()
		for ; err == nil; v, err = lines.next() {
			got += v.String() + " "
		}
		if got += err.Error(); got != c.want {
			t.Errorf("%s: got %s, want %s", c.text, got, c.want)
		}
	}
}

func TestAnObjectThatOnlyResemblesAWrapperStaysAsItIs(t *testing.T) {
	for _, line := range []string{
		`{"Index":17,"Value":21.5}`, `{"Index":17,"value":21.5}`, `{"VALUE":1}`, `{"value":1,"Value":2}`,
		`{"value":1,"value":2}`, `{"index":1,"index":2,"value":3}`,
		`{"index":null,"value":1}`, `{"index":"DAX","value":1}`, `{"index":-1,"value":1}`, `{"index":1}`, `{}`,
	} {
		if v, err := newValueLines(strings.NewReader(line), AnyFormat).next(); err != nil || v.String() != line {
			t.Errorf("%s is imported as %s, %v", line, v, err)
		}
	}
}

func TestWithoutAFormatAnImportStopsAtALineThatItMightChange(t *testing.T) {
	const own = `{"index":17,"value":21.5}`
	for _, c := range []struct {
		line    string
		lenient bool
		format  ImportFormat
		want    string
	}{
		{own, false, JSONValues, own},
		{own, true, JSONValues, own},
		{own, false, JSONLines, "21.5"},
		{`{"value":21.5}`, true, JSONLines, "21.5"},
		{"#N/A", false, JSONValues, ""},
		{"#DIV/0!", false, JSONValues, ""},
	} {
		withPipeRig(t, func(t *testing.T, r *pipeRig) {
			text := "7\n" + c.line + "\n8\n"
			r.format = AnyFormat
			r.lenient = c.lenient
			r.start(text)
			r.pipe.Close()
			r.endsWith("--format values")
			r.has("7")
			r.format = c.format
			must(t, r.importFile(text))
			r.has(strings.Join(strings.Fields("7 "+c.want+" 8"), " "))
		})
	}
}

// The journal is in the form of release 0.7, after an import of the first three lines without --format.
func TestAJournalThatBeganToUnwrapContinues(t *testing.T) {
	const text = "7\n#N/A\n" + `{"index":1,"value":"a"}` + "\n" + `{"index":2,"value":"b"}` + "\n"
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		must(t, os.WriteFile(r.path, []byte(`{"format": 1, "cluster": "cluster", "nonce": "f27c000d671b5e8c43b50b4dc17b71ee", "session": 4513103090,
			"done": 2, "sum": 4191180592, "ahead": 2, "sum_ahead": 4191180592, "last": 1, "complete": true, "sum_first": 2694874156, "sums": "f9d05730", "max_value": 16384}`), 0o600))
		r.format = AnyFormat
		must(t, r.importFile(text))
		r.has(`"b"`)
	})
}

func TestAJournalThatBeganWithWholeObjectsNeverUnwraps(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		r.format = JSONValues
		must(t, r.importFile(`{"value":1}`+"\n"))
		r.format = AnyFormat
		if err := r.importFile(`{"value":1}` + "\n" + `{"value":2}` + "\n"); err == nil || !strings.Contains(err.Error(), "the same --format") {
			t.Error(err)
		}
		r.has(`{"value":1}`)
	})
}
