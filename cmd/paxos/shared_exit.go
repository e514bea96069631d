package main

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"slices"
	"strconv"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"paxos/acceptor"
	"paxos/internal/lines"
	"paxos/internal/sys/system"
	"paxos/node"
	"paxos/recovery/backup"
	"paxos/storage"
)

// Exit codes; exitMeanings documents them.
const (
	exitOK      = 0
	exitFailed  = 1
	exitUsage   = 2
	exitRefused = 3
	exitStorage = 4
	exitCorrupt = 5
	exitTrimmed = 6
	exitPanic   = 134 // of the Go runtime; see abortAtPanic
)

// exitMeanings are the general meanings of the exit codes.
var exitMeanings = map[int]string{
	exitOK:     "success",
	exitFailed: "failure, such as no answer or an address in use; the message has the cause",
	exitUsage:  "invalid flags, arguments, config file or cluster file; nothing was started or changed",
	exitRefused: "store refused: not initialised, in use by another process, no permission, of another cluster, role, id or address, " +
		"or not the store that this acceptor's earlier votes came from",
	exitStorage: "disk error or disk full; no data is lost: fix the disk and restart",
	exitCorrupt: "store corrupt, or a server whose list differs from that of a majority; the message names the place",
	exitTrimmed: "the next value of the output was trimmed from the list; the message has the first retained index",
}

// exitDocs are the exit codes in the --help of a command: annotations with the code as key.
type exitDocs map[string]string

// exitsTo documents the exit codes from 0 to last with their general meanings.
func exitsTo(last int) exitDocs {
	docs := make(exitDocs)
	for code := exitOK; code <= last; code++ {
		docs.with(code, exitMeanings[code])
	}
	return docs
}

// with adds a code, or replaces its meaning.
func (d exitDocs) with(code int, meaning string) exitDocs {
	d[strconv.Itoa(code)] = meaning
	return d
}

// exitsOfProcess documents the exit codes of a role or server.
func exitsOfProcess() exitDocs {
	return exitsTo(exitCorrupt).with(exitOK, "success, or clean shutdown by SIGTERM or SIGINT")
}

// group completes a command that only has subcommands.
func group(cmd *cobra.Command, commands ...*cobra.Command) *cobra.Command {
	cmd.Annotations = exitDocs{}.with(exitOK, "the help was printed").with(exitUsage, "unknown command or flag")
	cmd.Args = cobra.NoArgs
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	cmd.AddCommand(commands...)
	return cmd
}

// exitDoc is an exit code with its meaning.
type exitDoc struct {
	code    int
	meaning string
}

// exitCodesOf returns the documented exit codes of a command in order.
func exitCodesOf(cmd *cobra.Command) (docs []exitDoc) {
	for key, meaning := range cmd.Annotations {
		if code, err := strconv.Atoi(key); err == nil {
			docs = append(docs, exitDoc{code, meaning})
		}
	}
	slices.SortFunc(docs, func(a, b exitDoc) int { return a.code - b.code })
	return docs
}

// failure is the error of a command that ran, with its exit code. All other
// errors come from flags and arguments.
type failure struct {
	code   int
	err    error
	logged bool // need not be printed
}

func (f *failure) Error() string { return f.err.Error() }

func (f *failure) Unwrap() error { return f.err }

// fail adds an exit code to an error. It returns nil if err is nil.
func fail(code int, err error) error {
	if err == nil {
		return nil
	}
	return &failure{code: code, err: err}
}

// logExit logs the error that ends a role or server, and adds the exit code. It returns nil if err is nil.
func logExit(log hclog.Logger, code int, err error) error {
	if err == nil {
		return nil
	}
	log.Error("exiting on error", "error", err, "exit_code", code)
	return &failure{code, err, true}
}

// action returns a RunE for f. Errors without an exit code get exitFailed, not exitUsage.
func action(f func(cmd *cobra.Command, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		err := f(cmd, args)
		if err == nil || errors.As(err, new(*failure)) {
			return err
		}
		return fail(exitFailed, err)
	}
}

// storeExitCode returns the exit code for an error of a role or server.
func storeExitCode(err error) int {
	switch {
	case errors.Is(err, storage.ErrCorrupt), errors.Is(err, node.ErrDiverged):
		return exitCorrupt
	case errors.Is(err, storage.ErrNotFormatted), errors.Is(err, storage.ErrForeign), errors.Is(err, storage.ErrLocked), errors.Is(err, acceptor.ErrStoreMismatch):
		return exitRefused
	case errors.Is(err, fs.ErrPermission) && errors.As(err, new(*fs.PathError)): // neither the disk nor the store is damaged
		return exitRefused
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE): // not a disk error
		return exitFailed
	case errors.Is(err, storage.ErrDiskFull), errors.As(err, new(*fs.PathError)), errors.Is(err, syscall.EIO), errors.Is(err, syscall.EROFS):
		return exitStorage
	}
	return exitFailed
}

// recoveryFailure adds an exit code to an error of a store or a backup, unless it has one or is nil.
func recoveryFailure(err error) error {
	switch {
	case errors.As(err, new(*failure)):
		return err
	case errors.Is(err, storage.ErrImages):
		return fail(exitRefused, err)
	case errors.Is(err, backup.ErrCorrupt):
		return fail(exitCorrupt, err)
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrExist), errors.Is(err, syscall.EISDIR), errors.Is(err, syscall.ENOTDIR):
		return fail(exitUsage, err)
	}
	return fail(storeExitCode(err), err)
}

// networkExitCode returns the exit code for an error of a network address: exitFailed if another
// attempt with the same settings may succeed, else exitUsage.
func networkExitCode(err error) int {
	for _, passing := range []error{
		syscall.EADDRINUSE, syscall.EADDRNOTAVAIL, syscall.ENETDOWN, syscall.ENETUNREACH,
		syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM,
	} {
		if errors.Is(err, passing) {
			return exitFailed
		}
	}
	if lookup, ok := errors.AsType[*net.DNSError](err); ok && lookup.Temporary() {
		return exitFailed
	}
	return exitUsage
}

// ignoreIfStopped returns nil if the command was stopped during its start, else err.
func ignoreIfStopped(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// ignoreClosedOutput returns err, or nil if err means that the reader of the output
// has exited, which is not a failure.
func ignoreClosedOutput(err error) error {
	if system.IsClosedPipe(err) || errors.Is(err, lines.ErrAbandoned) {
		return nil
	}
	return err
}

// readableCancel replaces context.Canceled with a readable error.
func readableCancel(err error) error {
	if errors.Is(err, context.Canceled) {
		return errors.New("interrupted")
	}
	return err
}
