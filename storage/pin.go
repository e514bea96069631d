package storage

import (
	"errors"
	"fmt"
	"path/filepath"

	"paxos/internal/folder/datadir"
	"paxos/protocol"
	"paxos/storage/kv"
)

// Pin is a consistent view of a running store for another process that reads its files. The pages
// that Meta refers to remain unchanged until the pin is released.
type Pin struct {
	*kv.Pin
	// Durable is the end of the durable log right after the view was taken.
	Durable Position

	updateSteps uint64 // of the store, when the view was taken
}

// Pin pins the current state of the database. It changes nothing, and its
// errors do not end the store.
func (d *Database) Pin() (*Pin, error) {
	if err := d.firstErr.get(); err != nil {
		return nil, err
	}
	db, ok := d.reader.db.(kv.Pinner)
	if !ok {
		return nil, errors.New("this database cannot be pinned")
	}
	d.mu.Lock() // no checkpoint between the view and the record of the segments that it needs
	defer d.mu.Unlock()
	held, err := db.Pin()
	if err != nil {
		return nil, fmt.Errorf("pin a view of the database: %w", err)
	}
	pin := &Pin{Pin: held, Durable: d.log.End(), updateSteps: d.counters.updateSteps.Load()}
	d.front.pin(pin, d.last.Covers)
	return pin, nil
}

// Pinned reports whether a pin is held.
func (d *Database) Pinned() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.front.hasPins()
}

// PinAnswer is the answer of a running process to a connection to its inspect socket: one line of
// JSON. The pin is held until the connection is closed, or until it blocks a transaction or keeps too much space.
type PinAnswer struct {
	Version int               `json:"version"` // PinVersion
	Process int               `json:"pid"`
	Store   string            `json:"store"`
	Meta    []byte            `json:"meta"` // of the database; see package internal/folder/pages
	Durable Position          `json:"durable"`
	Applied protocol.Instance `json:"applied,omitempty"` // the process had applied at least this instance
	Error   string            `json:"error,omitempty"`   // why the process did not pin the store
}

// PinVersion is the version of PinAnswer.
const PinVersion = 1

// SocketName is the name of the inspect socket of a running process, in the store's folder.
const SocketName = datadir.Socket

// maxSocketPath is a safe length for the path of a Unix socket.
const maxSocketPath = 100

// SocketPath returns a path for name in dir that is short enough for a socket address, whatever
// the length of dir. The path is valid until done is called.
func SocketPath(dir, name string) (path string, done func(), err error) {
	if path = filepath.Join(dir, name); len(path) <= maxSocketPath {
		return path, func() {}, nil
	}
	short, done, err := shortPath(dir)
	if err != nil {
		return "", nil, err
	}
	return filepath.Join(short, name), done, nil
}
