package logger

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"reflect"
	"runtime"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
)

// front is the logger that the code calls.
type front struct {
	hclog.Logger              // has the name, the level and the implied pairs
	handler      slog.Handler // if not nil, it gets the lines instead of Logger
	queue        *queue       // nil: lines are written during the call
	failure      *error       // if not nil, it gets the result of a write without a queue
	toOutput     bool         // Logger writes to an Output, which fills the queue
}

func (f *front) Log(level hclog.Level, msg string, args ...any) { f.log(level, msg, args) }

func (f *front) Trace(msg string, args ...any) { f.log(hclog.Trace, msg, args) }
func (f *front) Debug(msg string, args ...any) { f.log(hclog.Debug, msg, args) }
func (f *front) Info(msg string, args ...any)  { f.log(hclog.Info, msg, args) }
func (f *front) Warn(msg string, args ...any)  { f.log(hclog.Warn, msg, args) }
func (f *front) Error(msg string, args ...any) { f.log(hclog.Error, msg, args) }

// IsTrace asks the handler, if there is one: the level of Logger is then open, and a node would describe each message in vain.
func (f *front) IsTrace() bool {
	if f.handler != nil {
		return f.enabled(hclog.Trace)
	}
	return f.Logger.IsTrace()
}

func (f *front) Named(name string) hclog.Logger      { return f.derive(f.Logger.Named(name)) }
func (f *front) ResetNamed(name string) hclog.Logger { return f.derive(f.Logger.ResetNamed(name)) }

func (f *front) With(args ...any) hclog.Logger {
	args, _ = snapshot(args)
	return f.derive(f.Logger.With(args...))
}

func (f *front) derive(log hclog.Logger) hclog.Logger {
	derived := *f
	derived.Logger = log
	return &derived
}

func (f *front) log(level hclog.Level, msg string, args []any) {
	if f.toOutput {
		f.Logger.Log(level, msg, args...)
		return
	}
	if !f.enabled(level) {
		return
	}
	args, bytes := snapshot(args)
	var write func() error
	if f.handler != nil {
		write = f.forSlog(level, msg, args)
	} else {
		write = f.forHclog(level, msg, args)
	}
	if f.queue == nil {
		if err := write(); f.failure != nil {
			*f.failure = err
		}
		return
	}
	f.queue.add(len(msg)+bytes, write)
}

func (f *front) enabled(level hclog.Level) bool {
	if f.handler != nil {
		return f.handler.Enabled(context.Background(), slogLevel(level))
	}
	_, hasSinks := f.Logger.(hclog.InterceptLogger) // they have levels of their own
	return hasSinks || level >= f.GetLevel()
}

// slogLevel converts a level. The levels of slog are 4 apart, and Trace is below slog.LevelDebug.
func slogLevel(level hclog.Level) slog.Level { return slog.LevelInfo + 4*slog.Level(level-hclog.Info) }

// callerDepth is the number of functions above the code that logs: runtime.Callers, forSlog, log, and a method such as Info.
const callerDepth = 4

// forSlog returns the function that writes a line, with the time and the source of this call.
func (f *front) forSlog(level hclog.Level, msg string, args []any) func() error {
	var caller [1]uintptr
	runtime.Callers(callerDepth, caller[:])
	r := slog.NewRecord(time.Now(), slogLevel(level), msg, caller[0])
	if name := f.Name(); name != "" {
		r.Add("logger", name)
	}
	r.Add(f.ImpliedArgs()...)
	r.Add(args...)
	return func() error { return f.handler.Handle(context.Background(), r) }
}

// methods are used instead of Log, which a program's wrapper around a logger may not override.
var methods = map[hclog.Level]func(hclog.Logger, string, ...any){
	hclog.Trace: hclog.Logger.Trace,
	hclog.Debug: hclog.Logger.Debug,
	hclog.Info:  hclog.Logger.Info,
	hclog.Warn:  hclog.Logger.Warn,
	hclog.Error: hclog.Logger.Error,
}

// forHclog returns the function that writes a line. hclog reads the clock itself, so a late line has its time as a pair.
func (f *front) forHclog(level hclog.Level, msg string, args []any) func() error {
	at := time.Now()
	return func() error {
		if time.Since(at) >= patience {
			args = append(args, "logged_at", at.Format(hclog.TimeFormat))
		}
		methods[min(max(level, hclog.Trace), hclog.Error)](f.Logger, msg, args...)
		return nil
	}
}

// snapshot returns arguments that later changes by the caller do not affect, and the size of their texts.
// Errors count as immutable, and keep their types.
func snapshot(args []any) (copied []any, bytes int) {
	copied = make([]any, len(args))
	for i, arg := range args {
		v := reflect.ValueOf(arg)
		_, isError := arg.(error)
		_, isTime := arg.(time.Time)
		text := fmt.Sprint(arg)
		bytes += len(text)
		switch {
		case arg == nil, isError, isTime, isScalar(v.Kind()):
			copied[i] = arg
		case v.Kind() == reflect.Slice && isScalar(v.Type().Elem().Kind()):
			copied[i] = reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v).Interface()
		default:
			copied[i] = text
		}
	}
	return copied, bytes
}

func isScalar(k reflect.Kind) bool {
	return reflect.Bool <= k && k <= reflect.Complex128 || k == reflect.String
}

func (f *front) StandardLogger(o *hclog.StandardLoggerOptions) *log.Logger {
	return log.New(f.StandardWriter(o), "", 0)
}

// StandardWriter supports only the option ForceLevel.
func (f *front) StandardWriter(o *hclog.StandardLoggerOptions) io.Writer {
	o = cmp.Or(o, new(hclog.StandardLoggerOptions))
	return levelWriter{log: f, level: cmp.Or(o.ForceLevel, hclog.Info)}
}

// levelWriter logs each write as a line.
type levelWriter struct {
	log   hclog.Logger
	level hclog.Level
}

func (w levelWriter) Write(p []byte) (int, error) {
	w.log.Log(w.level, strings.TrimSpace(string(p)))
	return len(p), nil
}
