package cli

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"paxos/internal/node"
	"paxos/internal/sys/system"
	"paxos/internal/transport/multicast"
	"paxos/storage"
)

// AbortAtPanic makes a panic in any goroutine end the process by SIGABRT. The exit code
// would be 2, that of wrong usage, after which supervisors do not restart a process.
// Because SIGABRT may also write a core dump, with keys and values in it, core dumps are
// disabled unless GOTRACEBACK=crash is set.
func AbortAtPanic() {
	if os.Getenv("GOTRACEBACK") != "crash" {
		system.NoCoreDump()
	}
	debug.SetTraceback("crash")
}

// OnHangup calls do on each SIGHUP until release is called. By default SIGHUP ends a process, and a
// closing terminal sends it, too; servers and roles must keep running.
func OnHangup(do func()) (release func()) {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	go func() {
		for range hangups {
			do()
		}
	}()
	return func() {
		signal.Stop(hangups)
		close(hangups)
	}
}

// CancelAtHangup returns a context that SIGHUP ends, so that a command can remove
// its partial file when the terminal closes. Under nohup, the signal stays ignored.
func CancelAtHangup(parent context.Context) (ctx context.Context, release func()) {
	if signal.Ignored(syscall.SIGHUP) {
		return parent, func() {}
	}
	return signal.NotifyContext(parent, syscall.SIGHUP)
}

// upPause is the time between two attempts to use an address that this host does not have.
const upPause = 200 * time.Millisecond

// RetryUntilUp calls open again while it fails because this host does not have an address or interface
// yet, as early in a boot. It logs that once. When ctx ends it returns the last error.
func RetryUntilUp[T any](ctx context.Context, log hclog.Logger, open func() (T, error)) (T, error) {
	for waits := false; ; waits = true {
		opened, err := open()
		if !errors.Is(err, syscall.EADDRNOTAVAIL) && !errors.Is(err, multicast.ErrInterface) {
			return opened, err
		}
		if !waits {
			log.Warn("waiting for a missing address or network interface", "error", err)
		}
		if system.Sleep(ctx, upPause) != nil {
			return opened, err
		}
	}
}

// RegisterElection adds --election-timeout.
func RegisterElection(cmd *cobra.Command, to *time.Duration) {
	cmd.Flags().DurationVar(to, "election-timeout", 0, "minimum `DURATION` without a leader before an election; the maximum is twice that (default 500ms to 800ms)")
}

// ElectionTiming returns the timing for --election-timeout. 0 selects the default.
func ElectionTiming(least time.Duration) node.Timing {
	return node.Timing{ElectionMin: least, ElectionMax: 2 * least}
}

// HasStore reports whether dir holds a store, even a damaged one.
func HasStore(dir string) bool {
	if dir == "" {
		return false
	}
	_, err := storage.ReadIdentity(dir)
	return !errors.Is(err, storage.ErrNotFormatted)
}
