package server

import (
	"bufio"
	"cmp"
	"net/http"
	"slices"
	"time"

	"paxos/internal/folder/backup"
	"paxos/internal/sys/httpx"
	"paxos/protocol"
)

// pathBackup is the endpoint for backups.
const pathBackup = "/v1/backup"

// typeBackup is the content type of a backup.
var typeBackup = []string{"application/octet-stream"}

// backup handles GET /v1/backup. It sends the list as of one moment, in
// the format of package backup. A linearizable backup contains everything
// that was acknowledged before the request. Appends continue meanwhile. A
// truncated response lacks the end of the format, so readers detect it.
func (x *exchange) backup() error {
	q, err := x.query("consistency", "timeout")
	if err != nil {
		return err
	}
	if !x.s.backups.acquire(1) {
		return busy("%d backups are already running", x.s.limits.Backups)
	}
	defer x.s.backups.release(1)
	if _, err := x.observe(q); err != nil {
		return err
	}
	ctx, cancel, err := x.timeoutContext(q)
	if err != nil {
		return err
	}
	defer cancel()
	defer x.s.engine.Hold()()
	cluster := x.s.engine.Status().Cluster
	head, view, err := x.s.engine.Snapshot(ctx)
	if err != nil {
		return err
	}
	source := yieldingList{Source: backup.Of(x.s.engine.Founding(), head, view, x.s.engine), s: x.s}
	// Large values can leave many trimmed chunks, which Write reads first. Clients wait only briefly for the header.
	if view.Front().First > 0 && view.Values() < view.Length() {
		if err := cmp.Or(x.sendAs(typeBackup, nil), http.NewResponseController(x.w).Flush()); err != nil {
			return err
		}
	}
	// The socket's whole buffer keeps a link to another region busy while the next
	// chunk is compressed. Limits.Backups bounds the memory that this takes.
	defer httpx.AllowUnsent(x.r)()
	out := bufio.NewWriterSize(pieceWriter{x}, pieceBytes)
	if _, err := backup.Write(out, protocol.RoleServer, cluster, time.Now(), source, nil); err != nil {
		return err
	}
	return out.Flush()
}

// yieldingList is the source of a backup whose compression gives way to appends.
type yieldingList struct {
	backup.Source
	s *Server
}

// GiveWay is called by package backup. A chunk takes milliseconds to compress, and meanwhile the event loop may hold
// the only other processor in a system call. Go's scheduler would then not notice an append; see yieldToNetwork.
func (l yieldingList) GiveWay() {
	if l.s.appendsExpected() { // the turns would slow down the backup of an idle server
		l.s.copies.giveWay()
	}
}

// pieceWriter sends what is written to it as the response,
// in pieces of at most pieceBytes, each with its own deadline.
type pieceWriter struct{ x *exchange }

func (w pieceWriter) Write(b []byte) (int, error) {
	for piece := range slices.Chunk(b, pieceBytes) {
		w.x.s.copies.giveWay()
		if err := w.x.sendAs(typeBackup, piece); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}
