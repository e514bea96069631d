package logger

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

// reader is the destination of a log. It takes nothing before resume, and then needs delay for each line.
type reader struct {
	text   bytes.Buffer
	resume time.Time
	delay  time.Duration
	closed atomic.Bool
}

func (r *reader) Write(p []byte) (int, error) {
	time.Sleep(max(time.Until(r.resume), r.delay))
	if r.closed.Load() {
		return 0, syscall.EPIPE
	}
	return r.text.Write(p)
}

func queued(log hclog.Logger) hclog.Logger {
	log, _ = Queued(log)
	return log
}

// whileStalled calls use with each kind of logger, whose reader stalls, and check with the text after the stall.
func whileStalled(t *testing.T, use func(*testing.T, hclog.Logger), check func(t *testing.T, log hclog.Logger, text string)) {
	for name, open := range map[string]func(*reader) hclog.Logger{
		"hclog": func(r *reader) hclog.Logger { return queued(hclog.New(&hclog.LoggerOptions{Output: r})) },
		"slog":  func(r *reader) hclog.Logger { return queued(Choose(nil, slog.New(slog.NewTextHandler(r, nil)))) },
		"stderr": func(r *reader) hclog.Logger {
			_, log := NewOutput(hclog.LoggerOptions{Output: r})
			return log
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &reader{resume: time.Now().Add(time.Hour)}
				log := open(r)
				log.Info("first")
				use(t, queued(log.Named("group").With("peer", 2)))
				time.Sleep(2 * time.Hour)
				synctest.Wait()
				check(t, log, r.text.String())
			})
		})
	}
}

func TestAStalledLogKeepsItsLastLinesInOrderAndReportsTheOthersOnce(t *testing.T) {
	const count = 5000
	whileStalled(t, func(t *testing.T, log hclog.Logger) {
		began := time.Now()
		for i := range count {
			log.Info(strings.Repeat("x", 1000), "n", i)
			log.Debug("below the level")
		}
		Flush(log)
		Flush(log)
		if waited := time.Since(began); waited != patience {
			t.Errorf("waited %v, want %v", waited, patience)
		}
	}, func(t *testing.T, log hclog.Logger, text string) {
		dropped := int(Dropped(log))
		lines := strings.Split(strings.TrimSpace(text), "\n")
		if len(lines) != 2+count-dropped || !strings.HasSuffix(lines[1], fmt.Sprint("lines=", dropped)) {
			t.Fatalf("%d lines written, %d dropped; the second is %q", len(lines), dropped, lines[1])
		}
		for i, line := range lines[2:] {
			if want := fmt.Sprintf("peer=2 n=%d ", dropped+i); !strings.Contains(line+" ", want) {
				t.Fatalf("got %q, want %q", line, want)
			}
		}
	})
}

func TestALateLineHasTheTimeAndTheValuesOfItsCall(t *testing.T) {
	var at string
	whileStalled(t, func(_ *testing.T, log hclog.Logger) {
		time.Sleep(time.Minute)
		at = time.Now().Format(time.TimeOnly)
		slice := []string{"old"}
		pointer := &struct{ text string }{"old"}
		args := []any{"a", "old", "b", slice, "c", pointer}
		log.Info("late", args...)
		log.StandardLogger(nil).Print("old")
		args[1] = "new"
		slice[0] = "new"
		pointer.text = "new"
	}, func(t *testing.T, _ hclog.Logger, text string) {
		if strings.Count(text, "old") != 4 || strings.Count(text, at) != 2 {
			t.Errorf("want the old values at %s:\n%s", at, text)
		}
	})
}

func TestASlowReaderGetsTheLastLineBeforeTheExit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &reader{delay: 10 * time.Millisecond}
		out, log := NewOutput(hclog.LoggerOptions{Output: r})
		for range 1000 {
			log.Info("early")
		}
		log.Error("fatal")
		began := time.Now()
		out.Finish()
		if text := r.text.String(); !strings.HasSuffix(text, "fatal\n") || time.Since(began) > 2*patience {
			t.Errorf("after %v:\n%s", time.Since(began), text)
		}
	})
}

func TestFailedWritesAreCountedAndReportedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := new(reader)
		_, stderr := NewOutput(hclog.LoggerOptions{Output: r, JSONFormat: true, Level: hclog.Error})
		for _, log := range []hclog.Logger{stderr, queued(Choose(nil, slog.New(slog.NewJSONHandler(r, nil))))} {
			r.text.Reset()
			for _, closed := range []bool{true, true, false, false} {
				r.closed.Store(closed)
				log.Error("line")
				Flush(log)
			}
			if text := r.text.String(); Dropped(log) != 2 || strings.Count(text, `"lines":2`) != 1 {
				t.Errorf("%d dropped:\n%s", Dropped(log), text)
			}
		}
	})
}

func TestSinksGetTheLinesBelowTheLevelOfTheirLogger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		inner := hclog.NewInterceptLogger(&hclog.LoggerOptions{Level: hclog.Off})
		inner.RegisterSink(hclog.NewSinkAdapter(&hclog.LoggerOptions{Output: &out}))
		queued(inner).Info("line")
		synctest.Wait()
		if out.Len() == 0 {
			t.Error("the sink got nothing")
		}
	})
}

func TestOnlyTheOwnerEndsAQueueAndEachLineIsWrittenOrCounted(t *testing.T) {
	const count = 100
	for delay, wantLast := range map[time.Duration]bool{110 * time.Millisecond: true, 1800 * time.Millisecond: false, time.Minute: false} {
		synctest.Test(t, func(t *testing.T) {
			r := &reader{delay: delay}
			log, owner := Queued(hclog.New(&hclog.LoggerOptions{Output: r}))
			for range count - 1 {
				log.Info("event")
			}
			time.Sleep(2 * patience)
			began := time.Now()
			_, part := Queued(log)
			part.Close()
			log.Error("last event")
			owner.Close()
			owner.Close()
			waited := time.Since(began)
			time.Sleep(time.Hour)
			synctest.Wait()
			text := r.text.String()
			if waited > 2*patience || strings.Contains(text, "last") != wantLast || strings.Count(text, "event")+int(Dropped(log)) != count {
				t.Errorf("%v for a line: waited %v, dropped %d:\n%s", delay, waited, Dropped(log), text)
			}
		})
	}
}

func TestADrainDropsNothingOfALogThatKeepsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, owner := Queued(hclog.New(&hclog.LoggerOptions{Output: &reader{delay: 10 * time.Millisecond}}))
		log.Info("first")
		go owner.Drain()
		for range 50 {
			time.Sleep(time.Millisecond)
			log.Info("of another listener")
		}
		time.Sleep(time.Minute)
		if n := Dropped(log); n > 0 {
			t.Errorf("%d lines were dropped", n)
		}
	})
}
