package datadir

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strings"

	"paxos/protocol"
	"paxos/vfs"
)

// Refusal is the content of the file Refused: a range of positions at which the database of a durable state
// machine does not belong to a store. The zero value refuses none, because an empty database fits any store.
type Refusal struct{ first, last uint64 }

// RefuseAt returns the Refusal of the database at one position.
func RefuseAt(position uint64) Refusal { return Refusal{first: position, last: position} }

// RefuseUsed returns the Refusal of every database that is not empty.
func RefuseUsed() Refusal { return Refusal{first: 1, last: math.MaxUint64} }

// Covers reports whether a database at a position is refused.
func (r Refusal) Covers(position uint64) bool {
	return position > 0 && r.first <= position && position <= r.last
}

const refusalLine = "store %016x refuses the positions %d to %d\n"

// text has its line twice, so that damage shows.
func (r Refusal) text(store protocol.StoreID) string {
	return strings.Repeat(fmt.Sprintf(refusalLine, uint64(store), r.first, r.last), 2)
}

// Write durably records r for the store in a folder.
func (r Refusal) Write(dir string, store protocol.StoreID) error {
	return vfs.Replace(vfs.OS{}, filepath.Join(dir, Refused), []byte(r.text(store)))
}

// ReadRefusal returns the Refusal of the store with an id. If the id is unknown (0), that of any store counts.
// A damaged file refuses all that it may have refused.
func ReadRefusal(dir string, store protocol.StoreID) (Refusal, error) {
	text, err := readMark(vfs.OS{}, filepath.Join(dir, Refused))
	if IsAbsent(err) {
		return Refusal{}, nil
	}
	if err != nil && !errors.Is(err, ErrCorrupt) {
		return Refusal{}, err
	}
	var found Refusal
	var owner protocol.StoreID
	_, _ = fmt.Sscanf(text, refusalLine, &owner, &found.first, &found.last) // after an error, the text differs
	if text != found.text(owner) {
		return RefuseUsed(), nil
	}
	if store != 0 && store != owner {
		return Refusal{}, nil
	}
	return found, nil
}

// RemoveRefusal durably removes the Refusal of a folder, if it has one.
func RemoveRefusal(dir string) error {
	err := vfs.OS{}.Remove(filepath.Join(dir, Refused))
	if IsAbsent(err) {
		return nil
	}
	return errors.Join(err, vfs.OS{}.SyncDir(dir))
}
