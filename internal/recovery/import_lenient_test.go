package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"

	"paxos/internal/sys/input"
	"paxos/server/value"
)

const tinyLimit = 12

func withLenientRig(t *testing.T, test func(t *testing.T, r *pipeRig)) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		r.lenient = true
		r.limit = tinyLimit
		test(t, r)
	})
}

func (r *pipeRig) refuses(text string, want ...string) {
	r.t.Helper()
	err := r.importFile(text)
	for _, part := range want {
		if err == nil || !strings.Contains(err.Error(), part) {
			r.t.Errorf("%.40q: %v, want %q", text, err, part)
		}
	}
}

// piecesOf returns the values of a bad line.
func piecesOf(line string, limit int) (pieces []string) {
	for rest := []byte(line); len(rest) > 0; {
		var piece value.Value
		piece, rest = input.CutLenient(rest, limit)
		pieces = append(pieces, piece.String())
	}
	return pieces
}

func TestALenientImportKeepsEveryLine(t *testing.T) {
	for _, c := range []struct {
		format              ImportFormat
		text, want, changed string
	}{
		{PlainText, "a\nm\xfcller\n\n1234567890123\r\nb", `"a" "m\\xfcller" "" "1234567890" "123" "b"`, "[2 4]"},
		{JSONValues, "1\n\n{\"a\":\n# panic\n[1,2,3,4,5,6]\n2\n", `1 "{\"a\":" "# panic" "[1,2,3,4,5" ",6]" 2`, "[3 4 5]"},
		{JSONLines, "{\"value\":1}\n{}\n{\"value\":2}\n", `1 "{}" 2`, "[2]"},
		{PlainText, "\x00a\nb\n", `"\u0000a" "b"`, "[]"},
		{PlainText, "a\x00\nb\n", `"a\u0000" "b"`, "[]"},
		{PlainText, "\xff\xfe\x3d\xd8\n\x00\x3d\xd8\x00\xde\n\x00\x3d\xd8", "\"\uFFFD\" \"😀\" \"\uFFFD\"", "[]"},
	} {
		withLenientRig(t, func(t *testing.T, r *pipeRig) {
			r.format = c.format
			for range 2 { // the second run appends and reports nothing
				must(t, r.importFile(c.text))
				r.has(c.want)
				if got := fmt.Sprint(r.changed); got != c.changed {
					t.Errorf("%q: changed lines %s, want %s", c.text, got, c.changed)
				}
			}
		})
	}
}

func TestARefusalNamesTheSwitchAndItsJournalAcceptsIt(t *testing.T) {
	for _, bad := range []string{"\xfc", "{", `"1234567890123"`, strings.Repeat(" ", maxLine(tinyLimit)) + "3", "3" + strings.Repeat(" ", maxLine(tinyLimit)) + "4"} {
		withPipeRig(t, func(t *testing.T, r *pipeRig) {
			r.format = JSONValues
			r.limit = tinyLimit
			log := "# skipped\n1\n// skipped\n2\n" + bad + "\n# kept\n"
			r.start(log)
			r.endsWith("--lenient")
			r.lenient = true
			must(t, r.importFile(log))
			must(t, r.importFile(log+"4\n"))
			r.has("1 2 " + strings.Join(piecesOf(bad, tinyLimit), " ") + ` "# kept" 4`)
		})
	}
}

func TestSettingsThatGiveOtherValuesAreNamed(t *testing.T) {
	const log = "a\n1234567890123\n"
	for _, c := range []struct {
		lenient bool
		limit   int
		now     string
	}{{false, tinyLimit, "--max-value 12;"}, {true, 13, "--lenient --max-value 13;"}, {false, 0, "--max-value 16384;"}} {
		withLenientRig(t, func(t *testing.T, r *pipeRig) {
			must(t, r.importFile(log))
			r.lenient = c.lenient
			r.limit = c.limit
			r.refuses(log+"b\n", "written with --lenient --max-value 12;", "this run has "+c.now)
			r.lenient = true
			r.limit = tinyLimit
			r.refuses("x\n", "differ from those of the earlier run")
			must(t, r.importFile(log+"b\n"))
			r.has(`"a" "1234567890" "123" "b"`)
		})
	}
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		must(t, r.importFile(log))
		r.lenient = true
		r.limit = tinyLimit
		r.refuses(log, "written with --max-value 16384;")
	})
}

// Otherwise a limit that the servers refuse could never be lowered.
func TestSettingsThatGiveTheSameValuesReplaceThoseOfTheJournal(t *testing.T) {
	withLenientRig(t, func(t *testing.T, r *pipeRig) {
		r.limit = 100
		must(t, r.importFile("\xfc\n"))
		r.limit = tinyLimit
		must(t, r.importFile("\xfc\n1234567890123\n"))
		r.has(`"\\xfc" "1234567890" "123"`)
		if j := r.saved(); !j.Lenient || j.MaxValue != tinyLimit {
			t.Errorf("%+v", j)
		}
	})
}

func TestAGrownLineGetsARemedyWithTheSwitch(t *testing.T) {
	withLenientRig(t, func(t *testing.T, r *pipeRig) {
		r.format = JSONValues
		must(t, r.importFile("1\npanic: index"))
		r.refuses("1\npanic: index 3\n", "tail -n +2 -f FILE | paxos import CLUSTER - --format values --lenient --max-value 12 ")
	})
}

// dirtyLog returns lines around all the sizes at which the reader changes its ways, and their values.
func dirtyLog(random *rand.Rand) (log string, want []string) {
	parts := []string{"a", "b", " ", "\r", "\xfc", "€", "😀", "\x01", `"`}
	for range 12 {
		sizes := []int{0, 5, tinyLimit, maxLine(tinyLimit), 2 * maxLine(tinyLimit)}
		size := sizes[random.IntN(len(sizes))] + random.IntN(7) - 5
		line := ""
		for len(line) < size {
			line += parts[random.IntN(len(parts))]
		}
		end := "\r\n"
		if !strings.HasSuffix(line, "\r") && random.IntN(2) == 0 {
			end = "\n"
		}
		log += line + end
		if want = append(want, piecesOf(line, tinyLimit)...); line == "" {
			want = append(want, `""`)
		}
	}
	return "first\n" + log + "last\n", append(append([]string{`"first"`}, want...), `"last"`)
}

func TestThePiecesOfALineDoNotDependOnHowItArrives(t *testing.T) {
	for seed := range uint64(100) {
		log, want := dirtyLog(rand.New(rand.NewPCG(seed, 1)))
		for _, in := range []io.Reader{strings.NewReader(log), iotest.OneByteReader(strings.NewReader(log))} {
			lines := newValueLines(in, PlainText)
			lines.setLimit(tinyLimit)
			lines.leniency = new(leniency)
			var got []string
			v, err := lines.next()
			for ; err == nil; v, err = lines.next() {
				got = append(got, v.String())
			}
			if err != io.EOF || strings.Join(got, " ") != strings.Join(want, " ") {
				t.Fatalf("seed %d: %d values, want %d; %v", seed, len(got), len(want), err)
			}
		}
	}
}

// endless is a line without an end.
type endless struct{}

func (endless) Read(to []byte) (int, error) {
	for i := range to {
		to[i] = 'x'
	}
	return len(to), nil
}

func TestALineOfAnyLengthPassesInBoundedMemory(t *testing.T) {
	const limit, pieces = 16 << 10, 2000
	live := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	lines := newValueLines(io.LimitReader(endless{}, 2*limit*pieces), JSONValues)
	lines.setLimit(limit)
	lines.leniency = new(leniency)
	before := live()
	for range pieces {
		if v, err := lines.next(); err != nil || len(v.String()) != limit {
			t.Fatalf("%d bytes, %v", len(v.String()), err)
		}
	}
	if used := live() - before; used > limit*pieces/4 || lines.line != 1 {
		t.Errorf("%d bytes are in use in line %d", used, lines.line)
	}
}

// failingAt is a log whose reader fails after some bytes, as at a signal.
func failingAt(log string, n int) io.Reader {
	return io.MultiReader(strings.NewReader(log[:n]), iotest.ErrReader(context.Canceled))
}

func TestAnImportThatStopsWithinALongLineAppendsEachPieceOnce(t *testing.T) {
	for seed := range uint64(6) {
		withLenientRig(t, func(t *testing.T, r *pipeRig) {
			r.fakeTarget = newFakeTarget(seed)
			random := rand.New(rand.NewPCG(seed, 2))
			log, want := dirtyLog(random)
			for written := 0; written < len(log); written += random.IntN(len(log) / 4) {
				if err := r.run(t.Context(), failingAt(log, written)); !errors.Is(err, errLost) && !errors.Is(err, context.Canceled) {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
			r.reliable = true
			must(t, r.importFile(log))
			r.has(strings.Join(want, " "))
		})
	}
}
