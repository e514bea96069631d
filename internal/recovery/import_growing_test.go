package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// diskFile is a log on a disk that can lose power.
type diskFile struct {
	*os.File
	syncError error

	mu      sync.Mutex
	durable []byte
}

func (f *diskFile) Sync() (err error) {
	if f.syncError != nil {
		return &fs.PathError{Op: "sync", Path: f.Name(), Err: f.syncError}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if text, err := os.ReadFile(f.Name()); err == nil { // it fails after a rotation
		f.durable = text
	}
	return nil
}

func (r *pipeRig) logPath() string { return r.path + ".log" }

func (r *pipeRig) log(text string) {
	file, err := os.OpenFile(r.logPath(), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	must(r.t, err)
	_, err = file.WriteString(text)
	must(r.t, errors.Join(err, file.Close()))
}

func (r *pipeRig) openLog() *diskFile {
	file, err := os.Open(r.logPath())
	must(r.t, err)
	r.t.Cleanup(func() {
		file.Close()
		time.Sleep(time.Second) // for a read that has outlasted its import
	})
	return &diskFile{File: file}
}

// follow starts an import with --follow, and gives it time to read the log.
func (r *pipeRig) follow() *diskFile {
	file := r.openLog()
	ctx, cancel := context.WithCancel(r.t.Context())
	ended := make(chan error, 1)
	r.signal = cancel
	r.ended = ended
	m := Import{Target: r, In: file, Format: r.format, Journal: r.saved(), Follow: true, Growing: true, Grace: rigGrace}
	r.configure(&m)
	go func() { ended <- m.Run(ctx) }()
	r.pause(time.Second)
	return file
}

func (r *pipeRig) stop() {
	r.t.Helper()
	r.signal()
	r.endsWith("canceled")
}

func TestAFollowedFileIsSentInWholeLines(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		r.log("")
		r.follow()
		r.log("10%\r20%") // without a later LF, this would pass for lines that end in CR
		r.pause(time.Minute)
		r.stop()
		r.has("")
		r.follow()
		r.log("\npaid 25")
		r.pause(time.Minute)
		r.stop()
		r.has(`"10%\r20%"`)
		r.follow()
		r.log("000\n")
		r.pause(time.Second)
		r.has(`"10%\r20%" "paid 25000"`)
		r.stop()
	})
}

func TestAFollowedFileStaysOpenWhenItsNameIsReused(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		writer, err := os.Create(r.logPath())
		must(t, err)
		defer writer.Close()
		r.follow()
		must(t, os.Rename(r.logPath(), r.logPath()+".1"))
		r.log("in the new file\n")
		fmt.Fprintln(writer, "late")
		r.pause(time.Second)
		r.stop()
		r.has(`"late"`)
	})
}

func TestAFollowedFileMustNotShrink(t *testing.T) {
	for _, after := range []string{"", "a\n", "x\ny\nlonger than before\n"} {
		withPipeRig(t, func(t *testing.T, r *pipeRig) {
			r.log("a\nb\n")
			r.follow()
			must(t, os.WriteFile(r.logPath(), []byte(after), 0o644))
			r.endsWith("has shrunk")
			r.follow() // and a restart does not wait for other lines in their place
			r.endsWith("use the original file")
			r.has(`"a" "b"`)
		})
	}
}

func TestAFollowerWaitsForTheEndOfALineThatItsJournalHas(t *testing.T) {
	for _, c := range []struct{ rest, end, list string }{
		{"\nb\n", "canceled", `"a" "paid 25" "b"`},
		{"000\n", "tail -n +2 -f FILE", `"a" "paid 25"`},
	} {
		withPipeRig(t, func(t *testing.T, r *pipeRig) {
			must(t, r.importFile("a\npaid 25"))
			r.follow()
			r.log(c.rest)
			r.pause(time.Second)
			r.signal()
			r.endsWith(c.end)
			r.has(c.list)
		})
	}
}

func TestAFollowerWhoseLimitGivesFewerValuesNamesTheEarlierLimit(t *testing.T) {
	withLenientRig(t, func(t *testing.T, r *pipeRig) {
		must(t, r.importFile("a\nb\n1234567890123\n"))
		r.limit = 100
		r.follow()
		r.endsWith("written with --lenient --max-value 12;")
	})
}

// A progress bar writes CRs. Whether they end lines is not known before an LF, the end of the file, or 1 MiB.
func TestASignalSendsNoPieceBeforeTheLineEndsAreKnown(t *testing.T) {
	withLenientRig(t, func(t *testing.T, r *pipeRig) {
		r.log(strings.Repeat("10%\r", maxLine(tinyLimit)))
		r.follow()
		r.stop()
		r.has("")
	})
}

func TestAFailedAppendEndsAFollowerWhoseFileIsQuiet(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		r.refusal = errLost
		r.log("a\n")
		r.follow()
		if len(r.ended) == 0 {
			t.Error("the import still runs")
			r.stop()
		}
	})
}

func TestOnlyAVolumeThatCannotSyncIsExcused(t *testing.T) {
	for cause, want := range map[error]string{syscall.EINVAL: `"a"`, syscall.EROFS: `"a"`, syscall.ENOTSUP: `"a"`, syscall.EIO: "", syscall.ENOSPC: ""} {
		withPipeRig(t, func(t *testing.T, r *pipeRig) {
			r.log("a\n")
			file := r.openLog()
			file.syncError = cause
			if err := r.run(t.Context(), file); errors.Is(err, cause) != (want == "") || want == "" && r.saved().Ahead > 0 {
				t.Errorf("%v: %v, %+v", cause, err, r.saved())
			}
			r.has(want)
		})
	}
}

// A dirty log grows by parts of lines. Requests and answers are lost, and the power fails: the log keeps only what was synced.
func TestAJournalIsNeverAheadOfItsFile(t *testing.T) {
	for seed := range uint64(6) {
		withLenientRig(t, func(t *testing.T, r *pipeRig) {
			r.fakeTarget = newFakeTarget(seed)
			random := rand.New(rand.NewPCG(seed, 3))
			log, want := dirtyLog(random)
			var durable []byte
			for range 6 {
				must(t, os.WriteFile(r.logPath(), durable, 0o644))
				file := r.follow()
				r.log(log[len(durable):][:random.IntN(len(log)-len(durable)+1)/2])
				r.pause(time.Second)
				r.signal()
				if err := <-r.ended; !errors.Is(err, errLost) && !errors.Is(err, context.Canceled) {
					t.Fatalf("seed %d: %v", seed, err)
				}
				if file.durable != nil {
					durable = file.durable
				}
			}
			r.reliable = true
			must(t, r.importFile(log))
			r.has(strings.Join(want, " "))
		})
	}
}

func TestAPipeThatOnlyBeginsLikeTheEarlierOneIsRefusedEarly(t *testing.T) {
	lines := func(from, to int) (text string) {
		for i := from; i < to; i++ {
			text += fmt.Sprintln(i)
		}
		return text
	}
	for common, refusedAt := range map[int]int{1: 2, 2: 4, 5: 8, 63: 64} {
		withPipeRig(t, func(t *testing.T, r *pipeRig) {
			must(t, r.importFile(lines(0, 3)))
			must(t, r.importFile(lines(0, 100)))
			r.start(lines(0, common) + lines(1000+common, 1000+refusedAt))
			r.pause(time.Second)
			r.signal()
			r.endsWith(fmt.Sprintf("up to line %d differ", refusedAt))
		})
	}
}

func TestAJournalWithoutTheOptionalFieldsContinues(t *testing.T) {
	withPipeRig(t, func(t *testing.T, r *pipeRig) {
		must(t, r.importFile("a\nb\nc\nd\ne\n"))
		j := r.saved()
		j.Sums = ""
		j.MaxValue = 0
		must(t, j.Save())
		r.refuses("a\nb\nc\nd\nx\n", "differ from those of the earlier run")
		must(t, r.importFile("a\nb\nc\nd\ne\nf\n"))
		r.has(`"a" "b" "c" "d" "e" "f"`)
	})
}
