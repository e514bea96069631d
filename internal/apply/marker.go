package apply

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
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
	content []byte // the store's ID, twice: a damaged file counts, but not one that is left from an earlier store
	set     bool
	unread  error // why it is unknown whether it is set; nil: it is known
}

func readMarker(dir string) (marker, error) {
	identity, err := storage.ReadIdentity(dir)
	if err != nil {
		return marker{}, err
	}
	m := marker{path: filepath.Join(dir, datadir.Restored), content: bytes.Repeat(fmt.Appendln(nil, uint64(identity.Store)), 2)}
	found, err := diskread.ReadFile(vfs.OS{}, m.path, vfs.BlockBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return m, nil
	}
	if diskread.IsBadBlock(err) {
		m.unread = err
		return m, nil
	}
	half := len(found) / 2
	intact := bytes.HasSuffix(found, []byte("\n")) && bytes.Equal(found[:half], found[half:])
	m.set = !intact || bytes.Equal(found, m.content)
	return m, err
}

// usesMarker reports whether the machine and the store outlive the process.
func (r *Reader) usesMarker() bool { return r.machine.Applied != nil && r.dir != "" }

// markRestored must succeed before Restore is called.
func (r *Reader) markRestored() error {
	if !r.usesMarker() {
		return nil
	}
	r.positioned = false
	m, err := readMarker(r.dir)
	if err != nil || m.set {
		return err
	}
	r.knownEmpty = false
	return vfs.Replace(vfs.OS{}, m.path, m.content)
}

// unmarkRestored removes the marker of a machine that has reported a position: it reports 0 again only if it is emptied.
// The call does not follow Restore at once, because a power failure may yet undo the end of that.
func (r *Reader) unmarkRestored() {
	if r.usesMarker() && r.positioned {
		_ = vfs.OS{}.Remove(filepath.Join(r.dir, datadir.Restored)) // one that stays errs on the safe side
	}
}

// checkNeverRestored must succeed before the first command is applied. At a later position, it always does.
func (r *Reader) checkNeverRestored() error {
	if r.next.Load() > 0 {
		return nil
	}
	if r.lacksInitial() {
		return errNoInitial
	}
	if !r.usesMarker() || r.knownEmpty {
		return nil
	}
	m, err := readMarker(r.dir)
	if err == nil && (m.set || m.unread != nil) {
		err = fmt.Errorf("%w: it is at position 0, but may have the state of an image that the store has lost: remove its data and the file %s, and start again",
			ErrMachine, m.path)
		err = errors.Join(m.unread, err)
	}
	r.knownEmpty = err == nil
	return err
}

// awaitsImage reports whether a machine that may have been restored has a new, empty store, which may yet get a peer's image.
func (r *Reader) awaitsImage() bool {
	return r.next.Load() == 0 && r.Stored() == 0 && errors.Is(r.checkNeverRestored(), ErrMachine)
}

var errAwaitsImage = errors.New("it waits for an image from a peer")
