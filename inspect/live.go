package inspect

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"syscall"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/internal/folder/pages"
	"paxos/internal/sys/platform"
	"paxos/protocol"
	"paxos/wal"
)

// pinningProcess is a running process that has pinned a view of its store for this process.
type pinningProcess struct {
	ctx     context.Context // the folder's
	conn    net.Conn
	stop    func() bool // cancels closing conn at the end of ctx
	reader  *bufio.Reader
	process int
	meta    pages.Meta
	durable wal.Position
	applied protocol.Instance // see format.PinAnswer

	logLimit int64 // in bytes; 0: not reported
}

// responseTimeout is the timeout for a response of the process, which waits briefly for
// its last decisions to reach the store, and begins a read transaction. Tests reduce it.
var responseTimeout = 5 * time.Second

var (
	// errNoListener is returned if no process listens in the folder.
	errNoListener = errors.New("no process listens")
	// errNoResponse is returned if a process listens but does not respond.
	errNoResponse = errors.New("it does not answer")
	// errNotAdmitted is returned if the socket belongs to another user. Its process may have been killed.
	errNotAdmitted = errors.New("the socket is that of another user")
)

// connectHost asks the process that uses the folder, if any, to pin a view.
func connectHost(ctx context.Context, dir string) (*pinningProcess, error) {
	path, done, err := datadir.SocketPath(dir, datadir.Socket)
	if err != nil {
		return nil, connectError(ctx, dir, err)
	}
	defer done()
	dialling, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	conn, err := platform.Of(dir).DialSocket(dialling, path)
	if err != nil {
		return nil, connectError(ctx, dir, err)
	}
	h := &pinningProcess{ctx: ctx, conn: conn, reader: bufio.NewReader(conn)}
	h.stop = context.AfterFunc(ctx, func() { _ = conn.Close() }) // pending calls return an error
	if err := h.listen(); err != nil {
		h.close()
		return nil, connectError(ctx, dir, err)
	}
	return h, nil
}

// connectError returns the error for a process that could not be asked.
func connectError(ctx context.Context, dir string, err error) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, syscall.ENOTSOCK), errors.Is(err, syscall.ENOTDIR):
		return errNoListener
	case errors.Is(err, fs.ErrPermission):
		return errNotAdmitted
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, syscall.EAGAIN): // backlog full
		return errNoResponse
	}
	return fmt.Errorf("pin a view of %s in the running process: %w", dir, err)
}

func (h *pinningProcess) close() {
	h.stop()
	_ = h.conn.Close() // nothing is pending; the process releases the view
}

// listen reads the response.
func (h *pinningProcess) listen() error {
	if err := h.conn.SetDeadline(time.Now().Add(responseTimeout)); err != nil {
		return err
	}
	line, err := h.reader.ReadBytes('\n')
	if err == io.EOF {
		return errors.New("it has exited, or serves too many inspections already")
	}
	if err != nil {
		return err
	}
	var answer format.PinAnswer
	if err := json.Unmarshal(line, &answer); err != nil {
		return fmt.Errorf("unexpected answer %q: %w", line, err)
	}
	switch {
	case answer.Version != format.PinVersion:
		return fmt.Errorf("it uses protocol version %d, this program version %d", answer.Version, format.PinVersion)
	case answer.Error != "":
		return errors.New(answer.Error)
	}
	h.process, h.durable = answer.Process, answer.Durable
	h.applied = answer.Applied
	h.logLimit = answer.LogLimit
	h.meta, err = pages.DecodeMeta(answer.Meta)
	return err
}

// holds reports whether the view is still pinned.
func (h *pinningProcess) holds() bool {
	if h.ctx.Err() != nil { // reads abort at once, but conn is closed later, by another goroutine
		return false
	}
	if err := h.conn.SetDeadline(time.Now().Add(responseTimeout)); err != nil {
		return false
	}
	if _, err := h.conn.Write([]byte{'?'}); err != nil {
		return false
	}
	_, err := h.reader.ReadByte()
	return err == nil
}

// pin asks the process that uses the folder, if any, for a view.
func (f *Folder) pin() (err error) {
	if f.first.host, err = connectHost(f.ctx, f.dir); err == nil {
		return nil
	}
	f.first.lockHolderID = cmp.Or(lockHolder(f.path(datadir.Lock)), lockHolder(f.dir)) // the file may have been deleted
	switch {
	case errors.Is(err, errNoResponse):
		f.first.unreachable = "does not answer"
	case !errors.Is(err, errNoListener) && !errors.Is(err, errNotAdmitted):
		f.first.unreachable = "refuses" // it may be stopping, so openView tries again
		return err
	case f.first.lockHolderID == 0:
	case errors.Is(err, errNotAdmitted):
		f.first.unreachable = "answers only its own user and root"
	default:
		f.first.unreachable = "does not listen in " + datadir.Socket
	}
	return nil
}

// How describes whether the folder is in use, and how it was read.
func (f *Folder) How() string {
	switch {
	case f.first.host != nil:
		return fmt.Sprintf("running (process %d), pinned at transaction %d", f.first.host.process, f.first.host.meta.Transaction)
	case f.first.unreachable != "":
		return fmt.Sprintf("in use by %s, which %s", f.user(), f.first.unreachable)
	}
	return "stopped"
}

// user names the process that uses the folder but cannot be asked.
func (f *Folder) user() string {
	if f.first.lockHolderID == 0 {
		return "a process"
	}
	return fmt.Sprintf("process %d", f.first.lockHolderID)
}

// running reports whether a running process has pinned the view that is read.
func (f *Folder) running() bool { return f.first.host != nil }
