package recovery

import (
	"testing"
	"time"

	"paxos/internal/base/crc"
)

func TestAFirstLineOfTwoBytesIsSentFromAnOpenPipe(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		r.format = AnyFormat
		r.start("7\n")
		r.pause(100 * time.Millisecond)
		r.has("7")
		r.finish()
	})
}

func TestANULInTheFirstLineIsRefusedAsAnotherEncoding(t *testing.T) {
	for name, c := range map[string]struct{ text, line string }{
		"UTF-16LE":                  {"7\x00\n\x008\x00\n\x00", "line 1"},
		"UTF-16BE":                  {"\x007\x00\n\x008\x00\n", "line 1"},
		"UTF-16 with a comment":     {"#\x00\n\x007\x00\n\x00", "line 1"},
		"UTF-16 with an empty line": {"\n\x007\x00\n\x00", "line 2"},
		"UTF-32LE":                  {"\xFF\xFE\x00\x007\x00\x00\x00\n\x00\x00\x00", "line 1"},
		"UTF-32BE":                  {"\x00\x00\xFE\xFF\x00\x00\x007\x00\x00\x00\n", "line 1"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, format := range []ImportFormat{AnyFormat, PlainText, JSONValues} {
				withPipeRig(t, func(t *testing.T, r *pipeRig) {
					r.format = format
					r.refuses(c.text, c.line+": NUL byte", "UTF-16 without a byte-order mark, or UTF-32", "save the file as UTF-8", "--lenient")
					r.start(c.text) // the pipe stays open
					r.endsWith(c.line + ": NUL byte")
					r.has("")
					must(t, r.importFile("\"saved again\"\n"))
					if got := r.ours(); len(got) != 1 {
						t.Errorf("after the remedy, the list has %q", got)
					}
				})
			}
		})
	}
}

func TestANULInALaterLineIsText(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		must(t, r.importFile("a\nb\x00\n"))
		r.has(`"a" "b\u0000"`)
	})
}

// Release 0.7 imported such a line without Lenient.
func TestAJournalThatHasPassedANULInTheFirstLineContinues(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		j := r.saved()
		j.Done = 1
		j.Ahead = 1
		j.Offset = 1
		j.Sum = crc.Of([]byte(`"ab\u0000"` + "\n"))
		j.SumAhead = j.Sum
		must(t, j.Save())
		r.refuses("a\x00\n\x00", "differ from those of the earlier run")
		must(t, r.importFile("ab\x00\nc\n"))
		r.has(`"c"`)
	})
}
