package engine

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"paxos/internal/apply"
	"paxos/internal/folder/backup"
	"paxos/internal/sys/httpx"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// Backup writes a backup to out while commands continue to be processed: the newest image
// of the machine's state, and the commands after it up to one point in time. It contains
// everything that any node acknowledged before the call. The machine is neither used nor
// blocked, and memory use is constant. What Backup reads is not deleted meanwhile: until
// it ends, the disk holds one more image and the commands since.
//
// "paxos restore FILE DIR --new-cluster" creates a node's store from it, and nothing in it
// can vote. The output is a backup only if the error is nil; [VerifyBackup] checks a file.
//
// Errors are those of Read, of out, and of the disk. ctx applies until Backup returns.
func (e *Engine) Backup(ctx context.Context, out io.Writer) error {
	if err := e.ready(ctx); err != nil {
		return fmt.Errorf("backup: %w", err)
	}
	if err := e.node.Barrier(ctx); err != nil {
		return fmt.Errorf("backup: %w", e.readError(err))
	}
	return e.backup(ctx, out, false)
}

// VerifyBackup reads a whole backup, of an engine or of list servers, and returns an error if it is damaged or incomplete.
func VerifyBackup(in io.Reader) (BackupHeader, error) { return backup.Verify(in) }

// BackupHeader describes a backup. Its main fields are:
//
//	Cluster  the ClusterID that it comes from
//	Length   number of entries in the list
//	Image    the image that replaces the front of the list; its Index is 0 if there is none
//	Made     when it was written
type BackupHeader = backup.Header

// backup is Backup of what this node has. If local is set, it does not wait for other nodes.
func (e *Engine) backup(ctx context.Context, out io.Writer, local bool) error {
	hold, head, view, err := e.hold(ctx, local)
	if err != nil {
		return fmt.Errorf("backup: %w", err)
	}
	defer hold.Release()
	of := frozen{backup.Of(e.Founding(), head, view, apply.KeptChunks{Source: e.node}), e, hold.Image()}
	buffered := bufio.NewWriterSize(writerUntil{ctx, out}, 64<<10)
	if _, err = backup.Write(buffered, protocol.RoleServer, e.identity.Cluster, time.Now(), of, nil); err != nil {
		return err
	}
	return buffered.Flush()
}

// hold holds an image and returns the list that continues after it. If a peer's image arrives in
// between, the list continues after that one, which is then held instead. With local, the image may
// cover more than the list contains: after a crash, that remains so until a majority is available.
func (e *Engine) hold(ctx context.Context, local bool) (*storage.Hold, []byte, list.View, error) {
	for {
		hold := e.node.HoldImage()
		reach := hold.Image().Index
		if local {
			reach = 0
		}
		head, view, err := e.reaching(ctx, reach)
		if err == nil && hold.Whole() {
			return hold, head, view, nil
		}
		hold.Release()
		if err != nil {
			return nil, nil, view, err
		}
	}
}

// reaching returns the list once it has at least reach entries: an image
// from a peer is in the store slightly before the list that follows it.
func (e *Engine) reaching(ctx context.Context, reach uint64) ([]byte, list.View, error) {
	for {
		changed := e.node.Changed()
		head, view, err := e.node.Snapshot(ctx)
		if err != nil || view.Length() >= reach {
			return head, view, err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, view, context.Cause(ctx)
		case <-e.node.Failed():
			return nil, view, ErrStopped
		}
	}
}

// frozen is the list at one point in time, with the image that is held for it.
type frozen struct {
	backup.Source
	engine *Engine
	image  storage.Image
}

// Image implements backup.Imaged.
func (f frozen) Image() storage.Image { return f.image }

// Piece implements backup.Imaged.
func (f frozen) Piece(n uint32) (storage.Piece, error) {
	data, err := f.engine.node.ImagePiece(f.image.Generation, n)
	if err == nil && data == nil {
		// The image is held, so the piece cannot have been deleted.
		err = fmt.Errorf("%w: piece %d of %d of the image is missing", storage.ErrCorrupt, n, f.image.Pieces)
	}
	return storage.Piece{Number: n, Data: data}, err
}

// writerUntil returns an error once its context has ended.
type writerUntil struct {
	ctx context.Context
	out io.Writer
}

func (w writerUntil) Write(b []byte) (int, error) {
	if w.ctx.Err() != nil {
		return 0, context.Cause(w.ctx)
	}
	return w.out.Write(b)
}

// BackupPath is the path that "paxos backup HOST:PORT FILE" requests. Mount BackupHandler there.
const BackupPath = "/v1/backup"

// Limits for backups over HTTP.
const (
	maxBackups  = 2                // at a time, each with a part of the list in memory
	backupStart = 10 * time.Second // to get an answer from a majority
	backupWrite = 30 * time.Second // for one write: a slow reader must not hold disk space
)

// BackupHandler answers GET with a Backup. With ?consistency=local, it sends what this node has,
// even without a majority. Its clients can read all data of the program, and need no Options.Token, so restrict the
// access to it. Requests of web pages that reach this host by a name of their own are refused (403).
//
//	http.Handle("GET "+engine.BackupPath, e.BackupHandler())
//
// An incomplete answer ends with a connection error. Earlier errors are sent as 503 with JSON,
// like those of list servers.
func (e *Engine) BackupHandler() http.Handler {
	return httpx.NewBrowserGuard(e.hosts).Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case e.backups <- struct{}{}:
			defer func() { <-e.backups }()
		default:
			httpx.Refuse(w, http.StatusServiceUnavailable, "busy", fmt.Sprintf("%d backups are already running", maxBackups))
			return
		}
		local := r.URL.Query().Get("consistency") == "local"
		if err := e.beginBackup(r, local); err != nil {
			httpx.Refuse(w, http.StatusServiceUnavailable, "unavailable", err.Error())
			return
		}
		w.Header().Set("Content-Type", "application/octet-stream")
		if err := e.backup(r.Context(), patientWriter{w, http.NewResponseController(w)}, local); err != nil {
			e.log.Warn("backup aborted", "to", r.RemoteAddr, "error", err)
			panic(http.ErrAbortHandler) // the client must not take it for complete
		}
	}))
}

// hosts returns the addresses of the members.
func (e *Engine) hosts() (all []string) {
	for _, m := range e.Members() {
		all = append(all, m.Address)
	}
	return all
}

// beginBackup waits until this node has everything that was acknowledged, unless local is set.
func (e *Engine) beginBackup(r *http.Request, local bool) error {
	if !e.hasJoined() {
		return errNotJoined
	}
	if local {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), backupStart)
	defer cancel()
	if err := e.node.Barrier(ctx); err != nil {
		return e.readError(err)
	}
	return nil
}

// patientWriter gives each write its own deadline.
type patientWriter struct {
	io.Writer
	control *http.ResponseController
}

func (w patientWriter) Write(b []byte) (int, error) {
	_ = w.control.SetWriteDeadline(time.Now().Add(backupWrite)) // not every writer has deadlines
	return w.Writer.Write(b)
}
