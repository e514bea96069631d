package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"paxos/internal/lab/testutil/size"
	"paxos/internal/sys/input"
	"paxos/server/listclient"
	"paxos/server/value"
)

// pipeRig runs imports with one journal, in simulated time. Its list checks that no value arrives before its record.
type pipeRig struct {
	*fakeTarget
	t          *testing.T
	path       string // of the journal
	format     ImportFormat
	lenient    bool
	limit      int
	latency    time.Duration
	expireNext bool  // the sessions expire while the next request is in flight
	refusal    error // of all appends

	pipe       *io.PipeWriter
	signal     func()
	ended      chan error
	unfinished []uint64
	changed    []uint64
}

const rigGrace = 20 * time.Second

func withPipeRig(t *testing.T, test func(t *testing.T, r *pipeRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &pipeRig{fakeTarget: newFakeTarget(0), t: t, path: filepath.Join(t.TempDir(), "journal"), format: PlainText}
		r.reliable = true
		test(t, r)
	})
}

func (r *pipeRig) AppendIn(ctx context.Context, session, first uint64, values []value.Value) ([]uint64, error) {
	if j := r.saved(); j.Session != session || j.Offset+first-1+uint64(len(values)) > j.Ahead {
		r.t.Errorf("%d values from number %d of session %d are not in the journal: %+v", len(values), first, session, j)
	}
	select {
	case <-ctx.Done():
	case <-time.After(r.latency):
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if r.refusal != nil {
		return nil, r.refusal
	}
	if r.expireNext {
		r.expireNext = false
		clear(r.sessions)
	}
	return r.fakeTarget.AppendIn(ctx, session, first, values)
}

// saved returns the journal that a kill would leave.
func (r *pipeRig) saved() *Journal {
	j, err := loadJournal(r.path, "cluster")
	must(r.t, err)
	return j
}

func (r *pipeRig) run(ctx context.Context, in io.Reader) error {
	in = input.Watched{Reader: in, Unfinished: func(line uint64) { r.unfinished = append(r.unfinished, line) }}
	m := Import{Target: r, In: in, Format: r.format, Journal: r.saved(), Follow: !input.IsRegular(in), Grace: rigGrace}
	r.configure(&m)
	return m.Run(ctx)
}

func (r *pipeRig) configure(m *Import) {
	m.Lenient = r.lenient
	m.MaxValue = r.limit
	m.Changed = func(line uint64) { r.changed = append(r.changed, line) }
}

func (r *pipeRig) importFile(text string) error {
	must(r.t, os.WriteFile(r.path+".log", []byte(text), 0o644))
	file, err := os.Open(r.path + ".log")
	must(r.t, err)
	defer file.Close()
	return r.run(r.t.Context(), file)
}

// start starts an import from a pipe, and writes to it.
func (r *pipeRig) start(text string) {
	ctx, cancel := context.WithCancel(r.t.Context())
	in, out := io.Pipe()
	ended := make(chan error, 1)
	r.signal = cancel
	r.pipe = out
	r.ended = ended
	go func() {
		defer in.Close()
		ended <- r.run(ctx, in)
	}()
	r.write(text)
}

func (r *pipeRig) write(text string) { _, _ = io.WriteString(r.pipe, text) } // it fails if the import has ended

func (r *pipeRig) pause(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (r *pipeRig) has(want string) {
	r.t.Helper()
	if got := strings.Join(r.ours(), " "); got != want {
		r.t.Errorf("the list has %s, want %s", got, want)
	}
}

func (r *pipeRig) endsWith(want string) {
	r.t.Helper()
	if err := <-r.ended; err == nil || !strings.Contains(err.Error(), want) {
		r.t.Errorf("the import ended with %v, want %q", err, want)
	}
}

func (r *pipeRig) finish() {
	r.t.Helper()
	r.pipe.Close()
	must(r.t, <-r.ended)
}

func TestAPipeIsSentWhenItPauses(t *testing.T) {
	for _, text := range []string{"a\n", "a\nhalf", "a\r\n\r\n", "\xEF\xBB\xBFa\n", "\xFF\xFEa\x00\n\x00", "\"a\"\n# comment\n"} {
		withPipeRig(t, func(t *testing.T, r *pipeRig) {
			r.format = AnyFormat
			r.start(text)
			r.pause(100 * time.Millisecond)
			r.has(`"a"`)
			if j := r.saved(); j.Done != 1 || j.inDoubt() {
				t.Errorf("%q: a kill would leave %+v", text, j)
			}
			r.finish()
		})
	}
}

func TestAPipeThatNeverPausesIsSentInBatches(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		r.start("a\n")
		for range 100 {
			r.pause(time.Millisecond)
			r.write("a\n")
		}
		synctest.Wait()
		if r.calls == 0 || r.calls > 10 {
			t.Errorf("%d requests", r.calls)
		}
		r.finish()
	})
}

func TestASignalSendsOnlyWholeLines(t *testing.T) {
	for name, stop := range map[string]func(*pipeRig){
		"the writer stays": func(r *pipeRig) {
			r.write("b\npaid 25")
			r.signal()
		},
		"lines are left in the pipe": func(r *pipeRig) {
			r.signal()
			r.pause(time.Millisecond)
			r.write("b\npaid 25")
			r.pipe.Close()
		},
		"the writer ends first": func(r *pipeRig) {
			r.write("b\npaid 25")
			r.pipe.Close()
			r.pause(50 * time.Millisecond)
			r.signal()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withPipeRig(t, func(t *testing.T, r *pipeRig) {
				r.latency = time.Second
				r.start("a\n")
				stop(r)
				r.endsWith("canceled")
				r.has(`"a" "b"`)
				r.start("a\n")
				r.pause(time.Second) // within the lines that are skipped
				r.write("b\npaid 25000\n")
				r.finish()
				r.has(`"a" "b" "paid 25000"`)
			})
		})
	}
}

func TestASignalEndsAnImportWhoseServersHang(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		r.latency = 2 * rigGrace
		r.start("a\n")
		r.signal()
		r.endsWith("append values 1 to 1")
		r.has("")
	})
}

func TestAFailedAppendEndsAnImportWhosePipeIsQuiet(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		r.expireNext = true
		r.start("a\n")
		r.endsWith("expired")
		r.start("a\nb\n") // the first value is in doubt, so the session is not replaced
		r.endsWith("expired")
		r.has("")
	})
}

func TestThePipeBeforeABadLineIsSent(t *testing.T) {
	for text, want := range map[string]string{"1\n2\nx\n3\n": "1 2", "# a\n# b\n1\n": "", "a\nb\n" + strings.Repeat("x", 1<<20): `"a" "b"`} {
		withPipeRig(t, func(t *testing.T, r *pipeRig) {
			r.format = AnyFormat
			r.start(text)
			r.endsWith("line 3")
			r.has(want)
		})
	}
}

func TestAPauseDoesNotTurnACommentIntoAValue(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		r.format = AnyFormat
		r.start("# export\n")
		r.pause(time.Second)
		r.write("1\n")
		r.endsWith("--format json")
		r.has("")
	})
}

func TestASignalDoesNotTurnACommentIntoAValue(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		r.format = AnyFormat
		r.start("# export\n")
		r.signal()
		r.endsWith("canceled")
		r.has("")
		r.start("# export\n")
		r.finish() // no JSON follows, so it is text
		r.has(`"# export"`)
	})
}

func TestAReaderThatIsNotFollowedSendsNothingBeforeAnEarlyBadLine(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		m := Import{Target: r, In: strings.NewReader("42\nhello\n"), Format: AnyFormat, Journal: r.saved()}
		if err := m.Run(t.Context()); !strings.Contains(fmt.Sprint(err), "line 2") {
			t.Error(err)
		}
		r.has("")
	})
}

func TestAGrownLineInDoubtGetsNoRemedyThatSkipsLines(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		r.expireNext = true
		r.start("a\npaid 25\n")
		r.endsWith("expired")
		r.start("a\npaid 25000\n")
		r.endsWith("first finish")
	})
}

func TestOnlyLinesThatWereNeverInDoubtMayChangeAfterARefusal(t *testing.T) {
	tooLarge := &listclient.Error{Code: "too_large", Outcome: listclient.NotDone}
	for _, c := range []struct {
		refusals []error
		want     string
	}{
		{[]error{tooLarge}, `"a" "c"`},
		{[]error{&listclient.Error{Code: "no_space", Outcome: listclient.NotDone}}, `"a" "c"`},
		{[]error{&listclient.Error{Code: "no_space", Outcome: listclient.Unknown}}, `"a"`},
		{[]error{errLost, tooLarge}, `"a"`},
	} {
		withPipeRig(t, func(t *testing.T, r *pipeRig) {
			must(t, r.importFile("a\n"))
			for _, r.refusal = range c.refusals {
				if err := r.importFile("a\nb\n"); !errors.Is(err, r.refusal) {
					t.Error(err)
				}
			}
			r.refusal = nil
			_ = r.importFile("a\nc\n") // the list shows the result
			r.has(c.want)
		})
	}
}

func TestAReadErrorDoesNotEndALine(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		in := io.MultiReader(strings.NewReader("a\npaid 25"), iotest.ErrReader(errLost))
		if err := r.run(t.Context(), in); !errors.Is(err, errLost) {
			t.Error(err)
		}
		r.has(`"a"`)
	})
}

func TestASignalEndsAPipeThatHasDeliveredNothing(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		r.start("")
		r.signal()
		r.endsWith("canceled")
	})
}

func TestAnIdleImportReplacesItsExpiredSession(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		r.start("a\n")
		r.pause(72 * time.Hour)
		first := r.saved()
		clear(r.sessions)
		r.write("b\n")
		r.finish()
		clear(r.sessions)
		must(t, r.importFile("a\nb\nc\n"))
		r.has(`"a" "b" "c"`)
		if j := r.saved(); first.Format != journalFormat || j.Format != offsetFormat || j.Offset != 2 {
			t.Errorf("first %+v, then %+v", first, j)
		}
	})
}

func TestASessionWithASecondIDIsNotTakenForAnUnusedOne(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		must(t, r.importFile("a\n"))
		for nonce, id := range r.byNonce {
			r.byNonce[nonce] = 7
			r.sessions[7] = r.sessions[id]
		}
		must(t, r.importFile("a\nb\n"))
		r.has(`"a" "b"`)
	})
}

func TestThePipeOfARotatedLogIsRefusedAtItsFirstLine(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		must(t, r.importFile("login 1\nlogin 2\n"))
		r.start("login 100\n")
		r.endsWith("up to line 1 differ")
	})
}

func TestALastLineWithoutANewlineIsReportedAndMustNotGrow(t *testing.T) {
	for _, c := range []struct{ text, later, want string }{
		{"a\n\npaid 25", "a\n\npaid 25000\n", "tail -n +3 -f FILE | paxos import CLUSTER - --format text"},
		{"1\n\n25", "1\n\n25000\n7\n", "--format values"},
		{"a\n\npaid 25", "a\n", "too short; use the original file"},
		{"a\n\npaid 25", "b\n\npaid 25000\n", "differ"},
		{"a\n\npaid 25", "a\nb\npaid 25000\n", "differ"},
		{"a\n\npaid 25", "a\n\npaid 25\nmore\n", "<nil>"},
	} {
		withPipeRig(t, func(t *testing.T, r *pipeRig) {
			r.format = AnyFormat
			must(t, r.importFile(c.text))
			err := r.importFile(c.later)
			if !strings.Contains(fmt.Sprint(err), c.want) || fmt.Sprint(r.unfinished) != "[3]" {
				t.Errorf("%+v: %v; reported lines: %v", c, err, r.unfinished)
			}
		})
	}
}

// A pipe may join or filter files, so its line numbers are not those of a file.
func TestTheRemedyForAGrownLineOfAPipeCountsThePipe(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		r.start("a\nb\npaid 25")
		r.finish()
		r.start("a\nb\npaid 25000\n")
		r.endsWith("PIPE | sed -un '3,$p' | paxos import")
	})
}

// The log grows by parts of lines. Requests and answers are lost, sessions expire, and the import is stopped or killed.
func TestARandomlyInterruptedPipeAppendsEveryLineOnce(t *testing.T) {
	var log string
	var want []string
	for i := range 30 {
		log += fmt.Sprintln("paid", 1000+i)
		want = append(want, fmt.Sprintf(`"paid %d"`, 1000+i))
	}
	for seed := range uint64(12 / size.Stride(3)) {
		withPipeRig(t, func(t *testing.T, r *pipeRig) {
			r.fakeTarget = newFakeTarget(seed)
			r.latency = 10 * time.Millisecond
			random := rand.New(rand.NewPCG(seed, 2))
			for written := 0; written < len(log); {
				r.start(log[:written])
				for range random.IntN(5) {
					more := min(random.IntN(25), len(log)-written)
					r.write(log[written:][:more])
					written += more
					r.pause(time.Duration(random.IntN(60)) * time.Millisecond)
					if random.IntN(2) == 0 && !r.saved().inDoubt() {
						clear(r.sessions)
					}
				}
				synctest.Wait()
				atKill := r.saved()
				r.signal()
				if err := <-r.ended; !errors.Is(err, errLost) && !errors.Is(err, context.Canceled) {
					t.Fatalf("seed %d: %v", seed, err)
				}
				if atKill.Ahead == r.saved().Ahead { // only the requests in flight have arrived since
					must(t, atKill.Save())
				}
			}
			r.reliable = true
			must(t, r.importFile(log))
			r.has(strings.Join(want, " "))
		})
	}
}
