package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"strconv"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"paxos/acceptor"
	"paxos/cmd/paxos/internal/lines"
	"paxos/internal/folder/backup"
	"paxos/internal/folder/diskread"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/node"
	"paxos/internal/sys/system"
	"paxos/storage"
)

// Exit codes; ExitMeanings documents them.
const (
	ExitOK      = 0
	ExitFailed  = 1
	ExitUsage   = 2
	ExitRefused = 3
	ExitStorage = 4
	ExitCorrupt = 5
	ExitTrimmed = 6
	ExitPanic   = 134 // of the Go runtime; see AbortAtPanic
)

// ExitMeanings are the general meanings of the exit codes.
var ExitMeanings = map[int]string{
	ExitOK:     "success",
	ExitFailed: "failure, such as no answer or an address in use; the message has the cause",
	ExitUsage:  "invalid flags, arguments, config file or cluster file; nothing was started or changed",
	ExitRefused: "store refused: not initialised, in use by another process, no permission, of another cluster, role, id or address, " +
		"or not the store that this acceptor's earlier votes came from",
	ExitStorage: "disk error or disk full; no data is lost: fix the disk and restart",
	ExitCorrupt: "store corrupt, deleted or an older copy, or a server whose list differs from that of a majority; the message names the place",
	ExitTrimmed: "the next value of the output was trimmed from the list; the message has the first retained index",
}

// ExitDocs are the exit codes in the --help of a command: annotations with the code as key.
type ExitDocs map[string]string

// ExitsTo documents the exit codes from 0 to last with their general meanings.
func ExitsTo(last int) ExitDocs {
	docs := make(ExitDocs)
	for code := ExitOK; code <= last; code++ {
		docs.With(code, ExitMeanings[code])
	}
	return docs
}

// With adds a code, or replaces its meaning.
func (d ExitDocs) With(code int, meaning string) ExitDocs {
	d[strconv.Itoa(code)] = meaning
	return d
}

// ExitsOfProcess documents the exit codes of a role or server.
func ExitsOfProcess() ExitDocs {
	return ExitsTo(ExitCorrupt).With(ExitOK, "success, or clean shutdown by SIGTERM or SIGINT")
}

// Group completes a command that only has subcommands.
func Group(cmd *cobra.Command, commands ...*cobra.Command) *cobra.Command {
	cmd.Annotations = ExitDocs{}.With(ExitOK, "the help was printed").With(ExitUsage, "unknown command or flag")
	cmd.Args = cobra.NoArgs
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	cmd.AddCommand(commands...)
	return cmd
}

// ExitDoc is an exit code with its meaning.
type ExitDoc struct {
	Code    int
	Meaning string
}

// ExitCodesOf returns the documented exit codes of a command in order.
func ExitCodesOf(cmd *cobra.Command) (docs []ExitDoc) {
	for key, meaning := range cmd.Annotations {
		if code, err := strconv.Atoi(key); err == nil {
			docs = append(docs, ExitDoc{code, meaning})
		}
	}
	slices.SortFunc(docs, func(a, b ExitDoc) int { return a.Code - b.Code })
	return docs
}

// Failure is the error of a command that ran, with its exit code. All other
// errors come from flags and arguments.
type Failure struct {
	Code   int
	err    error
	Logged bool // need not be printed
}

func (f *Failure) Error() string { return f.err.Error() }

func (f *Failure) Unwrap() error { return f.err }

// Fail adds an exit code to an error. It returns nil if err is nil.
func Fail(code int, err error) error {
	if err == nil {
		return nil
	}
	return &Failure{Code: code, err: err}
}

// LogExit logs the error that ends a role or server, and adds the exit code. It returns nil if err is nil.
func LogExit(log hclog.Logger, code int, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, syscall.EROFS) {
		err = fmt.Errorf("%w; mount the volume for writing, or, under systemd, add the folder to ReadWritePaths of the unit", err)
	}
	log.Error("exiting on error", "error", err, "exit_code", code)
	return &Failure{code, err, true}
}

// Action returns a RunE for f. Errors without an exit code get ExitFailed, not ExitUsage.
func Action(f func(cmd *cobra.Command, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		err := f(cmd, args)
		if err == nil || errors.As(err, new(*Failure)) {
			return err
		}
		return Fail(ExitFailed, err)
	}
}

// StoreExitCode returns the exit code for an error of a role or server.
func StoreExitCode(err error) int {
	switch {
	case diskread.IsBadBlock(err): // it may be readable at the next start, which a service manager must therefore try
		return ExitStorage
	case errors.Is(err, storage.ErrCorrupt), errors.Is(err, node.ErrDiverged):
		return ExitCorrupt
	case errors.Is(err, storage.ErrNotFormatted), errors.Is(err, storage.ErrForeign), errors.Is(err, storage.ErrLocked), errors.Is(err, acceptor.ErrStoreMismatch):
		return ExitRefused
	case errors.Is(err, rebuilds.ErrUnmovable), errors.Is(err, fs.ErrPermission) && errors.As(err, new(*fs.PathError)): // neither the disk nor the store is damaged
		return ExitRefused
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE): // not a disk error
		return ExitFailed
	case errors.Is(err, storage.ErrDiskFull), errors.As(err, new(*fs.PathError)), errors.Is(err, syscall.EIO), errors.Is(err, syscall.EROFS):
		return ExitStorage
	}
	return ExitFailed
}

// RecoveryFailure adds an exit code to an error of a store or a backup, unless it has one or is nil.
func RecoveryFailure(err error) error {
	switch {
	case errors.As(err, new(*Failure)):
		return err
	case errors.Is(err, storage.ErrImages):
		return Fail(ExitRefused, err)
	case errors.Is(err, backup.ErrCorrupt):
		return Fail(ExitCorrupt, err)
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrExist), errors.Is(err, syscall.EISDIR), errors.Is(err, syscall.ENOTDIR):
		return Fail(ExitUsage, err)
	}
	return Fail(StoreExitCode(err), err)
}

// NetworkExitCode returns the exit code for an error of a network address: ExitFailed if another
// attempt with the same settings may succeed, else ExitUsage.
func NetworkExitCode(err error) int {
	for _, passing := range []error{
		syscall.EADDRINUSE, syscall.EADDRNOTAVAIL, syscall.ENETDOWN, syscall.ENETUNREACH,
		syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM,
	} {
		if errors.Is(err, passing) {
			return ExitFailed
		}
	}
	if lookup, ok := errors.AsType[*net.DNSError](err); ok && lookup.Temporary() {
		return ExitFailed
	}
	return ExitUsage
}

// IgnoreIfStopped returns nil if the command was stopped during its start, else err.
func IgnoreIfStopped(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// IgnoreClosedOutput returns err, or nil if err means that the reader of the output
// has exited, which is not a failure.
func IgnoreClosedOutput(err error) error {
	if system.IsClosedPipe(err) || errors.Is(err, lines.ErrAbandoned) {
		return nil
	}
	return err
}

// ReadableCancel replaces context.Canceled with a readable error.
func ReadableCancel(err error) error {
	if errors.Is(err, context.Canceled) {
		return errors.New("interrupted")
	}
	return err
}
