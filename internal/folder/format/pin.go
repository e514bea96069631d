package format

import (
	"paxos/protocol"
	"paxos/wal"
)

// PinAnswer is the answer of a running process to a connection to its inspect socket: one line of
// JSON. The pin is held until the connection is closed, or until it blocks a transaction or keeps too much space.
type PinAnswer struct {
	Version int               `json:"version"` // PinVersion
	Process int               `json:"pid"`
	Store   string            `json:"store"`
	Meta    []byte            `json:"meta"` // of the database; see package internal/folder/pages
	Durable wal.Position      `json:"durable"`
	Applied protocol.Instance `json:"applied,omitempty"` // the process had applied at least this instance
	Error   string            `json:"error,omitempty"`   // why the process did not pin the store

	LogLimit int64 `json:"log_limit,omitempty"` // in bytes
}

// PinVersion is the version of PinAnswer.
const PinVersion = 1
