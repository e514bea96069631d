package store

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/backup"
	"paxos/internal/recovery"
	"paxos/internal/sys/input"
	"paxos/internal/sys/system"
	"paxos/internal/sys/terminal"
	"paxos/list"
	"paxos/protocol"
)

// backupFlags are the flags of backup.
type backupFlags struct {
	cli.ListFlags
	local  bool
	verify bool
	json   bool
}

// NewBackup returns the command "backup".
func NewBackup() *cobra.Command {
	var f backupFlags
	cmd := &cobra.Command{
		Use:   "backup {SOURCE FILE | --verify FILE}",
		Short: "Back up the list to a file",
		Long: `Back up the list to a file.

` + sourceHelp + `

A backup from running servers contains every value that was acknowledged before the
backup began; appends continue meanwhile. With --local one server provides its own
state, which needs no majority. A witness has no values to back up.

Nodes of a program with a state machine (docs/library/production.md) are backed up in the same
way if the program mounts BackupHandler; otherwise name the folder of a node.
The file contains the newest image of the program's state and the commands after it.
If that image is damaged in a folder, the previous one is used if the list after it is
intact.

A backup of an acceptor or learner contains the lines of clients. It can
restore multicast roles ('paxos repair rebuild'), but not list servers.

The file contains the list, its sessions and its members, compressed and with
checksums, but no promises or votes. FILE must not exist; it appears under its name
only after it was verified. With "-" the backup goes to standard output and the report
to stderr; the backup is valid only if the exit code is 0. --verify reads a backup and
describes it.`,
		Example: `  paxos backup servers list.backup
  paxos backup 10.0.0.1:5000 list.backup --local
  paxos backup servers - | ssh archive 'cat > list.backup'
  paxos backup --verify list.backup`,
		Annotations: cli.ExitsTo(cli.ExitCorrupt).With(cli.ExitCorrupt, "the backup is damaged; or the store is damaged or refused, so values may be missing"),
		Args:        cobra.RangeArgs(1, 2),
		RunE:        cli.Action(f.run),
	}
	f.Register(cmd)
	cmd.Flags().BoolVar(&f.local, "local", false, "read from one server, without a majority; the newest values may be missing")
	cmd.Flags().BoolVar(&f.verify, "verify", false, "verify a backup")
	cmd.Flags().BoolVar(&f.json, "json", false, "print the result in JSON")
	return cmd
}

func (f *backupFlags) run(cmd *cobra.Command, args []string) error {
	switch {
	case f.verify && len(args) == 1:
		return f.verifyFile(cmd, args[0])
	case f.verify || len(args) != 2:
		return cli.Fail(cli.ExitUsage, errors.New("want SOURCE FILE, or --verify FILE"))
	}
	source, err := sourceOf(cmd.Context(), &f.ListFlags, args[0])
	if err != nil {
		return err
	}
	status := terminal.NewStatus(cmd.ErrOrStderr())
	ctx := cmd.Context()
	if args[1] != input.Stdin {
		var release func()
		ctx, release = cli.CancelAtHangup(ctx)
		defer release()
	}
	var seen sourceFindings
	copyTo := func(out io.Writer) error {
		defer status.Clear()
		return f.copyFrom(ctx, source, &seen, &countingWriter{out: out, status: status})
	}
	var report BackupReport
	if args[1] == input.Stdin {
		report, err = backupToStdout(cmd.OutOrStdout(), copyTo)
		cmd.SetOut(cmd.ErrOrStderr())
	} else {
		report, err = backupToFile(args[1], copyTo, &seen)
	}
	if err == nil {
		report.Found, report.Lost = seen.Found, seen.Lost
		report.Unknown = seen.unknown
		err = cli.PrintReport(cmd, f.json, report)
	}
	if len(seen.Lost) > 0 && report.File != "" {
		return cli.Fail(cli.ExitCorrupt, errors.Join(fmt.Errorf("the backup is incomplete: %s\n%s", seen.Lost[0], otherSources), err))
	}
	return cli.RecoveryFailure(err)
}

// backupToFile writes the backup to a temporary file, verifies it, and renames it to path. copyTo fills in seen.
func backupToFile(path string, copyTo func(io.Writer) error, seen *sourceFindings) (r BackupReport, err error) {
	partial, err := system.CreatePartial(path)
	if err != nil {
		return r, err
	}
	defer partial.Close()
	r, err = verifiedCopy(path, copyTo, func(verifier io.Writer) io.Writer { return &readBack{file: partial, to: verifier} })
	if err != nil {
		return BackupReport{}, err
	}
	if len(seen.Lost) > 0 {
		r.File = partial.MarkIncomplete()
	}
	return r, partial.Commit()
}

// readBack appends to a file, and passes on what the file then has. A backup counts only if it can be read back.
type readBack struct {
	file   *system.PartialFile
	to     io.Writer
	offset int64
	buffer []byte
}

// writingBytes is how many bytes at the end of the file the kernel is probably still writing to the disk.
const writingBytes = 32 << 20

func (w *readBack) Write(b []byte) (int, error) {
	if n, err := w.file.Write(b); err != nil {
		return n, err
	}
	// One long sync at the end would overlap with nothing, and would delay a server that uses the same disk.
	system.StartWriting(w.file.Fd(), w.offset, int64(len(b)))
	w.buffer = slices.Grow(w.buffer[:0], len(b))[:len(b)]
	if _, err := w.file.ReadAt(w.buffer, w.offset); err != nil {
		return 0, fmt.Errorf("read the backup back: %w", err)
	}
	w.offset += int64(len(b))
	// The file would displace the stores of this machine from the kernel's cache, and new memory costs more than reused memory.
	if written := w.offset - writingBytes; written > 0 {
		system.DropCached(w.file.Fd(), written)
	}
	return w.to.Write(w.buffer)
}

// backupToStdout writes the backup to standard output and verifies it.
func backupToStdout(out io.Writer, copyTo func(io.Writer) error) (r BackupReport, err error) {
	if terminal.Is(out) {
		return r, cli.Fail(cli.ExitUsage, errors.New("standard output is a terminal, and a backup is binary; redirect it or name a file"))
	}
	r, err = verifiedCopy("standard output", copyTo, func(verifier io.Writer) io.Writer { return io.MultiWriter(out, verifier) })
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EPIPE) {
		err = cli.Fail(cli.ExitFailed, err) // the target of stdout has failed, not a store's disk
	}
	return r, err
}

// backupBuffer is how much of a backup is written or read at a time, in bytes.
const backupBuffer = 1 << 20

// verifiedCopy copies a backup to a target, and verifies it at the same time. The target must pass the backup on to verifier.
func verifiedCopy(name string, copyTo func(io.Writer) error, target func(verifier io.Writer) io.Writer) (r BackupReport, err error) {
	in, verifier := io.Pipe()
	verdict := make(chan error, 1)
	go func() {
		var err error
		if r, err = verified(name, in); err != nil {
			err = fmt.Errorf("incomplete backup: %w", err)
		}
		in.CloseWithError(err)
		verdict <- err
	}()
	out := bufio.NewWriterSize(target(verifier), backupBuffer)
	err = copyTo(out)
	if failed := out.Flush(); failed != nil { // also if an earlier write has failed, whatever the source made of that
		err = fmt.Errorf("write the backup: %w", failed)
	}
	if err != nil {
		verifier.CloseWithError(io.ErrClosedPipe) // the verifier would take a broken connection for a truncated backup
	}
	verifier.Close()
	// Damage also makes the copy fail, with an error that hides its cause.
	if bad := <-verdict; err == nil || errors.Is(bad, backup.ErrCorrupt) {
		err = bad
	}
	return r, err
}

// sourceFindings are the damage in a folder, what is lost because of it, and what the store cannot know.
type sourceFindings struct {
	recovery.Plan
	unknown []string
}

// copyFrom writes a backup of the source to out, and fills in seen.
func (f *backupFlags) copyFrom(ctx context.Context, s listSource, seen *sourceFindings, out io.Writer) error {
	if s.dir == "" {
		return fetchBackup(ctx, s.servers, f.local, out)
	}
	stopped, err := openFolder(s.dir)
	if err != nil {
		return err
	}
	seen.unknown = stopped.Unknown()
	for _, reason := range []error{stopped.CheckEnd(), stopped.CheckVerdict()} {
		if reason != nil {
			seen.Lost = append(seen.Lost, reason.Error())
		}
	}
	if err = stopped.Settle(&seen.Plan); err == nil {
		_, err = stopped.Backup(interruptibleWriter{ctx, out}, time.Now(), nil)
	}
	if errors.Is(err, list.ErrTrimmed) {
		err = fmt.Errorf("%w; name the running server as HOST:PORT instead, or stop the node", err)
	}
	return errors.Join(err, stopped.Close())
}

// interruptibleWriter fails once its context has ended. Reading a folder does not notice that.
type interruptibleWriter struct {
	ctx context.Context
	out io.Writer
}

func (w interruptibleWriter) Write(b []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, cli.ReadableCancel(err)
	}
	return w.out.Write(b)
}

func (f *backupFlags) verifyFile(cmd *cobra.Command, path string) error {
	file, err := cli.FilesOf(cmd.Context()).Open(path)
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	defer file.Close()
	r, err := verified(input.Name(path), file)
	if err != nil {
		return cli.RecoveryFailure(fmt.Errorf("%s: %w", input.Name(path), err))
	}
	return cli.PrintReport(cmd, f.json, r)
}

// verified verifies a backup and describes it.
func verified(name string, in io.Reader) (BackupReport, error) {
	read := countingWriter{out: io.Discard}
	h, err := backup.Verify(bufio.NewReaderSize(io.TeeReader(in, &read), backupBuffer))
	if err != nil {
		return BackupReport{}, err
	}
	r := BackupReport{
		File: name, Bytes: read.bytes, Cluster: h.Cluster.String(),
		Applied: uint64(h.Applied), Length: h.Length - h.Fragments, First: h.Front.First, Fragments: h.Fragments, Made: h.Made.UTC(), Image: h.Image.Index,
	}
	if h.Role != protocol.RoleServer {
		r.Role = h.Role.String()
	}
	return r, nil
}

// BackupReport describes a backup.
type BackupReport struct {
	File      string    `json:"file"`
	Bytes     int64     `json:"bytes"`
	Cluster   string    `json:"cluster"`
	Role      string    `json:"role,omitempty"`      // of the multicast cluster; empty: list server
	Applied   uint64    `json:"applied"`             // instance
	Length    uint64    `json:"length"`              // values
	First     uint64    `json:"first,omitempty"`     // the values below it are trimmed
	Fragments uint64    `json:"fragments,omitempty"` // further entries, with the data of large values
	Made      time.Time `json:"made"`
	Image     uint64    `json:"image,omitempty"`   // entries covered by an image of a program's state
	Found     []string  `json:"found,omitempty"`   // damage in the source
	Lost      []string  `json:"lost,omitempty"`    // what the backup lacks or may lack; the exit code is then 5
	Unknown   []string  `json:"unknown,omitempty"` // why a folder may lack newer values
}

// WriteText writes the report as text.
func (r BackupReport) WriteText(out io.Writer) error {
	image := ""
	if r.Role != "" {
		image = fmt.Sprintf("; restores %ss and other multicast roles only", r.Role)
	}
	if r.Image > 0 {
		image = fmt.Sprintf("; contains an image of a program's state up to entry %s", terminal.Number(r.Image))
	}
	if r.First > 0 {
		image += fmt.Sprintf("; the values below %s are trimmed", terminal.Number(r.First))
	}
	state := "valid"
	if len(r.Lost) > 0 {
		state = "incomplete"
	}
	_, err := fmt.Fprintf(out, "%s: %s; %s of cluster %s up to instance %d, created %s, %s bytes%s\n",
		r.File, state, terminal.Count(r.Length, "value", "values"), r.Cluster, r.Applied, r.Made.Format(time.RFC3339), terminal.Number(r.Bytes), image)
	for _, line := range r.Found {
		_, err = fmt.Fprintf(out, "damaged: %s\n", line)
	}
	for _, line := range r.Lost {
		_, err = fmt.Fprintf(out, "lost: %s\n", line)
	}
	for _, line := range r.Unknown {
		_, err = fmt.Fprintf(out, "note: %s\n", line)
	}
	return err
}

// countingWriter counts the bytes written and shows the count on a terminal.
type countingWriter struct {
	out    io.Writer
	status *terminal.Status
	bytes  int64
}

func (w *countingWriter) Write(b []byte) (int, error) {
	n, err := w.out.Write(b)
	w.bytes += int64(n)
	w.status.Update("%s bytes", terminal.Number(w.bytes))
	return n, err
}
