package apply

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"paxos/storage"
	"paxos/vfs"
)

// Invariant: the first command is applied only to a machine that was never restored.
//
// A durable machine may report position 0 with a restored state, or with a part of one. It is then restored
// again, unless damage has taken the store's images. A file beside the database tells that case from a new machine.

// marker is that file.
type marker struct {
	path    string
	content []byte // the store's ID, because a file that is left from an earlier store does not count
	set     bool
}

func readMarker(dir string) (marker, error) {
	identity, err := storage.ReadIdentity(dir)
	if err != nil {
		return marker{}, err
	}
	m := marker{path: filepath.Join(dir, storage.RestoredName), content: fmt.Appendln(nil, uint64(identity.Store))}
	found, err := os.ReadFile(m.path)
	if errors.Is(err, fs.ErrNotExist) {
		return m, nil
	}
	m.set = bytes.Equal(found, m.content)
	return m, err
}

// usesMarker reports whether the machine and the store outlive the process.
func (r *Reader) usesMarker() bool { return r.machine.Applied != nil && r.dir != "" }

// markRestored must succeed before Restore is called.
func (r *Reader) markRestored() error {
	if !r.usesMarker() {
		return nil
	}
	m, err := readMarker(r.dir)
	if err != nil || m.set {
		return err
	}
	return vfs.Replace(vfs.OS{}, m.path, m.content)
}

// checkNeverRestored must succeed before the first command is applied.
func (r *Reader) checkNeverRestored() error {
	if !r.usesMarker() || r.knownEmpty {
		return nil
	}
	m, err := readMarker(r.dir)
	if m.set {
		err = fmt.Errorf("%w: it is at position 0, but may have the state of an image that the store has lost: remove its data and the file %s, and start again",
			ErrMachine, m.path)
		r.refuseAccess(err)
	}
	r.knownEmpty = err == nil
	return err
}
