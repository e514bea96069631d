package node

import (
	"bytes"
	"sync/atomic"
	"testing"

	"paxos/vfs"
)

// watchedFS calls written before each write.
type watchedFS struct {
	vfs.OS
	written func([]byte)
}

func (fs watchedFS) Create(path string) (vfs.File, error) {
	f, err := fs.OS.Create(path)
	return watchedFile{f, fs.written}, err
}

func (fs watchedFS) Open(path string) (vfs.File, error) {
	f, err := fs.OS.Open(path)
	return watchedFile{f, fs.written}, err
}

type watchedFile struct {
	vfs.File
	written func([]byte)
}

func (f watchedFile) WriteAt(p []byte, off int64) (int, error) {
	f.written(p)
	return f.File.WriteAt(p, off)
}

// One turn of the loop finds the first command decided, and commits the vote for the second.
func TestAnAnswerDoesNotWaitForTheNextCommit(t *testing.T) {
	var writesFirst atomic.Bool
	begunSecond, answered := make(chan struct{}), make(chan struct{})
	defer close(answered)
	c := newTestCluster(t, 1)
	c.tune = func(o *Options) {
		o.FS = watchedFS{written: func(p []byte) {
			switch {
			case bytes.Contains(p, []byte("first")):
				writesFirst.Store(true)
				<-begunSecond
			case bytes.Contains(p, []byte("second")):
				<-answered
			}
		}}
	}
	s := c.startServer(1)
	appendTo(t, s, "opens the session")
	first := s.Begin([]byte("first"))
	func() {
		defer close(begunSecond)
		until(t, "the vote for the first command is written", writesFirst.Load)
		s.Begin([]byte("second"))
	}()
	_, err := first.Wait(longContext(t))
	must(t, err)
}
