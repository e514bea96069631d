package inspectsocket

import (
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/internal/sys/platform"
	"paxos/protocol"
	"paxos/storage"
)

// Server listens on the socket.
type Server struct {
	store        *storage.Store
	path         string // of the socket
	listener     net.Listener
	log          hclog.Logger
	awaitApplied func() protocol.Instance

	mu      sync.Mutex
	clients map[net.Conn]bool
	closed  bool
	served  sync.WaitGroup
}

const (
	maxClients = 4
	// viewTimeout limits how long a client may keep one state.
	// Until then the database grows instead of reusing pages.
	viewTimeout = 10 * time.Minute
	// answerTime is how long a client may take to read the answer.
	answerTime = 5 * time.Second
	// acceptPause is the pause after a failed accept.
	acceptPause = 100 * time.Millisecond
)

// Open listens in the data folder dir. If it cannot, it logs a warning and returns nil: the
// process runs without the socket. awaitApplied returns the applied instance, and may wait until the store has it.
func Open(dir string, store *storage.Store, log hclog.Logger, awaitApplied func() protocol.Instance) *Server {
	s := &Server{store: store, path: filepath.Join(dir, datadir.Socket), log: log, awaitApplied: awaitApplied, clients: map[net.Conn]bool{}}
	if err := s.listen(dir); err != nil {
		log.Warn("the running process cannot be inspected", "socket", s.path, "error", err)
		return nil
	}
	s.served.Go(s.serve)
	return s
}

// listen creates the socket under another name, and renames it when only
// its owner can use it. A socket left by a killed process is replaced.
func (s *Server) listen(dir string) error {
	const draft = datadir.Socket + ".new"
	if err := os.Remove(filepath.Join(dir, draft)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	address, done, err := datadir.SocketPath(dir, draft)
	if err != nil {
		return err
	}
	defer done()
	if s.listener, err = platform.Of(dir).ListenSocket(address); err != nil {
		return err
	}
	err = os.Chmod(filepath.Join(dir, draft), 0o600)
	if err == nil {
		err = os.Rename(filepath.Join(dir, draft), s.path)
	}
	if err != nil {
		return errors.Join(err, s.listener.Close())
	}
	return nil
}

func (s *Server) serve() {
	for {
		conn, err := s.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // for example, no file descriptor is free
			time.Sleep(acceptPause)
			continue
		}
		if !s.admit(conn) {
			_ = conn.Close() // the client tries again
			continue
		}
		s.served.Go(func() { s.answer(conn) })
	}
}

func (s *Server) admit(conn net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.clients) >= maxClients {
		return false
	}
	s.clients[conn] = true
	return true
}

// answer sends a client the state of the store, and keeps that state until
// the client disconnects, the timeout expires, or the store needs the space.
func (s *Server) answer(conn net.Conn) {
	defer s.disconnect(conn)
	answer := format.PinAnswer{Version: format.PinVersion, Process: os.Getpid(), Store: s.store.Identity().Store.String()}
	answer.Applied = s.awaitApplied()
	answer.LogLimit = s.store.DB.LogLimit()
	pin, err := s.store.DB.Pin()
	if err != nil {
		answer.Error = err.Error()
	} else {
		defer pin.Release()
		answer.Meta, answer.Durable = pin.Meta, pin.Durable
	}
	_ = conn.SetDeadline(time.Now().Add(answerTime)) // if this fails, so does the write below
	if json.NewEncoder(conn).Encode(answer) != nil || err != nil {
		return
	}
	_ = conn.SetDeadline(time.Now().Add(viewTimeout))
	gone := make(chan struct{})
	s.served.Go(func() {
		defer close(gone)
		confirm(conn, pin.Lost())
	})
	select {
	case <-gone:
	case <-pin.Lost():
	}
}

// confirm answers each byte from a client with one byte while the pin holds, which proves to the
// client that what it has read so far did not change.
func confirm(conn net.Conn, lost <-chan struct{}) {
	var asked [1]byte
	for {
		if _, err := io.ReadFull(conn, asked[:]); err != nil {
			return // the client has disconnected, or the timeout has expired
		}
		select {
		case <-lost:
			return
		default:
		}
		if _, err := conn.Write(asked[:]); err != nil {
			return
		}
	}
}

func (s *Server) disconnect(conn net.Conn) {
	s.mu.Lock()
	delete(s.clients, conn)
	s.mu.Unlock()
	_ = conn.Close() // nothing is in flight to it
}

// Close disconnects all clients. Call it before the
// store is closed. On a nil Server, it does nothing.
func (s *Server) Close() {
	if s == nil {
		return
	}
	if err := os.Remove(s.path); err != nil {
		s.log.Warn("the socket for inspection was not removed", "socket", s.path, "error", err)
	}
	_ = s.listener.Close() // no new clients
	s.mu.Lock()
	s.closed = true
	for conn := range s.clients {
		_ = conn.Close() // its goroutine ends
	}
	s.mu.Unlock()
	s.served.Wait()
}
