package inspect

import "paxos/internal/folder/diskread"

// outage records that a folder's volume has not answered. What is read from then on shows nothing about the store.
type outage struct{ err error }

// note records err if it is an outage.
func (o *outage) note(err error) {
	if o.err == nil && diskread.IsOutage(err) {
		o.err = err
	}
}

// watchedFile is a file whose reads end at an outage, so that not each of them waits for the volume.
type watchedFile struct {
	diskread.File
	outage *outage
}

func (f watchedFile) ReadAt(p []byte, off int64) (int, error) {
	if f.outage.err != nil {
		return 0, f.outage.err
	}
	n, err := f.File.ReadAt(p, off)
	f.outage.note(err)
	return n, err
}
