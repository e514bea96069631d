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
	"runtime"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"paxos/internal/sys/platform"
	"paxos/protocol"
	"paxos/storage"
	"paxos/storage/kv/pages"
	"paxos/wal"
)

// pinningProcess is a running process that has pinned a view of its store for this process.
type pinningProcess struct {
	conn    net.Conn
	stop    func() bool // cancels closing conn at the end of the folder's context
	reader  *bufio.Reader
	process int
	meta    pages.Meta
	durable wal.Position
	applied protocol.Instance // see storage.PinAnswer
}

// responseTimeout is the timeout for a response of the process, which waits briefly for
// its last decisions to reach the store, and begins a read transaction. Tests reduce it.
var responseTimeout = 5 * time.Second

var (
	// errNoListener is returned if no process listens in the folder.
	errNoListener = errors.New("no process listens")
	// errNoResponse is returned if a process listens but does not respond.
	errNoResponse = errors.New("it does not answer")
)

// connectHost asks the process that uses the folder, if any, to pin a view.
func connectHost(ctx context.Context, dir string) (*pinningProcess, error) {
	path, done, err := storage.SocketPath(dir, storage.SocketName)
	if err != nil {
		return nil, err
	}
	defer done()
	dialling, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	conn, err := platform.Of(dir).DialSocket(dialling, path)
	if err != nil {
		return nil, connectError(ctx, dir, err)
	}
	h := &pinningProcess{conn: conn, reader: bufio.NewReader(conn)}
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
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, syscall.ENOTSOCK):
		return errNoListener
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
	var answer storage.PinAnswer
	if err := json.Unmarshal(line, &answer); err != nil {
		return fmt.Errorf("unexpected answer %q: %w", line, err)
	}
	switch {
	case answer.Version != storage.PinVersion:
		return fmt.Errorf("it uses protocol version %d, this program version %d", answer.Version, storage.PinVersion)
	case answer.Error != "":
		return errors.New(answer.Error)
	}
	h.process, h.durable = answer.Process, answer.Durable
	h.applied = answer.Applied
	h.meta, err = pages.DecodeMeta(answer.Meta)
	return err
}

// holds reports whether the view is still pinned.
func (h *pinningProcess) holds() bool {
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
	switch f.host, err = connectHost(f.ctx, f.dir); {
	case errors.Is(err, errNoListener):
		if f.lockHolderID = lockHolder(f.path(storage.LockName)); f.lockHolderID != 0 {
			f.unreachable = "does not listen in " + storage.SocketName
		}
		return nil
	case errors.Is(err, errNoResponse):
		f.lockHolderID, f.unreachable = lockHolder(f.path(storage.LockName)), "does not answer"
		return nil
	}
	return err
}

// How describes whether the folder is in use, and how it was read.
func (f *Folder) How() string {
	switch {
	case f.host != nil:
		return fmt.Sprintf("running (process %d), pinned at transaction %d", f.host.process, f.host.meta.Transaction)
	case f.unreachable != "":
		by := "a process"
		if f.lockHolderID != 0 {
			by = fmt.Sprintf("process %d", f.lockHolderID)
		}
		return fmt.Sprintf("in use by %s, which %s: concurrent writes may look like damage; stop it to be sure", by, f.unreachable)
	}
	return "stopped"
}

// inUse reports whether a running process uses the folder.
func (f *Folder) inUse() bool { return f.host != nil || f.unreachable != "" }

// durable reports whether a position in the log is before the end that the running
// process reported as durable. It returns true if no process has pinned a view.
func (f *Folder) durable(at wal.Position) bool {
	return f.host == nil || at.Less(f.host.durable)
}

// pinTries is the maximum number of attempts to read a running store. An attempt is repeated
// if the process had to release the view, or dropped a part of its log that was being read.
const pinTries = 5

// readConsistently calls read and reports its findings only if the folder did not change meanwhile;
// otherwise it calls read again. If the process ends meanwhile, the store no longer changes.
func (f *Folder) readConsistently(read func()) {
	for try := 1; f.host != nil; try++ {
		var found []Finding
		restore := f.redirect(func(x Finding) { found = append(found, x) })
		read()
		restore()
		holds := f.host.holds()
		// Damage may be an artifact of concurrent writes.
		suspect := slices.ContainsFunc(found, func(x Finding) bool { return !x.Note })
		if (suspect || !holds) && try < pinTries {
			if f.lost = f.repin(); f.lost == nil {
				continue
			}
			if !holds { // without the view, the damage may not be real
				return
			}
		}
		if !holds {
			f.report(Finding{File: f.dir, Offset: -1, Note: true,
				Detail: "the running process released the view on each attempt: the results may mix two states"})
		}
		for _, x := range found {
			f.report(x)
		}
		return
	}
	read()
}

// repin takes a new view. On failure the folder keeps what was read
// of the old view, although the process may now overwrite the rest.
func (f *Folder) repin() error {
	f.host.close() // the process accepts only a few connections, and this is one
	next := &Folder{ctx: f.ctx, dir: f.dir, report: f.report, damage: f.damage, outage: f.outage}
	if err := next.open(); err != nil {
		err = errors.Join(storage.Denied(err, f.dir), next.Close())
		return fmt.Errorf("lost the view of the running process, and could not pin another: %w", err)
	}
	_ = f.Close() // nothing was written
	*f = *next
	return nil
}

// Err returns an error if the data read from a running process may be a mixture of
// two states, because the process released the view and another could not be taken.
// It also returns one if the volume has not answered, so that findings may be missing.
func (f *Folder) Err() error { return cmp.Or(f.lost, f.outage.err) }

// Running reports whether a running process has pinned the view that is read.
func (f *Folder) Running() bool { return f.host != nil }

// GiveWay makes this process use the CPU and the disk only when no other process needs
// them, and at most one CPU, so that it does not disturb the inspected node. A low
// priority (nice) is not enough: such a process is not always preempted when the node
// wakes up, and a node that waits for its disk wakes up often. A process of the idle
// class is preempted immediately. Threads that start later inherit these settings.
// Errors are ignored. On other systems than Linux, only the limit to one CPU has an effect.
//
// After this call, the database of a running node is read only a sixteenth of the time:
// see throttledReader.
func GiveWay() {
	throttled.Store(true)
	runtime.GOMAXPROCS(1)
	yield()
}

// A process of the idle class yields the CPU to the node immediately, but
// still slows it down: while the node waits for its disk, a computing process
// evicts its caches and, if two CPUs share a core, takes half of that core.
const (
	workTime    = 2 * time.Millisecond // approximate work between two pauses
	pauseFactor = 15                   // length of a pause, as a multiple of the work before it
	whole       = 20 * time.Millisecond
)

// throttled is set by GiveWay.
var throttled atomic.Bool

// throttledReader reads the database of a running node only a sixteenth of the time if this process
// gives way, so that the node is hardly affected. It is not safe for concurrent use.
type throttledReader struct {
	io.ReaderAt
	running func() bool
	since   time.Time // end of the last pause
}

// ReadAt implements io.ReaderAt.
func (g *throttledReader) ReadAt(p []byte, at int64) (int, error) {
	if worked := time.Since(g.since); worked > workTime && throttled.Load() && g.running() {
		time.Sleep(pauseFactor * min(worked, whole)) // the rest was spent waiting, for a pager or the node
		g.since = time.Now()
	}
	return g.ReaderAt.ReadAt(p, at)
}
