package node

import (
	"bytes"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"testing"

	"paxos/protocol"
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

func TestOnlyAFollowerWithFewProcessorsCommitsGroupsInItsLoop(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	servers := newTestCluster(t, 3).startServers()
	for processors, want := range map[int]int{2: 2, 3: 0} {
		runtime.GOMAXPROCS(processors)
		until(t, fmt.Sprintf("with %d processors, %d servers commit groups", processors, want), func() bool {
			n := 0
			for _, s := range servers {
				commits := make(chan bool)
				s.r.mailbox.do(func(protocol.Time) { commits <- s.r.commitsGroups() })
				if <-commits {
					n++
				}
			}
			return n == want
		})
	}
}

func TestAFollowerWritesSeveralVotesInItsLoop(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	const marker = "a payload begins"
	var seen atomic.Bool
	c := newTestCluster(t, 3)
	c.tune = func(o *Options) {
		o.FS = watchedFS{written: func(p []byte) {
			if bytes.Count(p, []byte(marker)) > 1 && bytes.Contains(debug.Stack(), []byte("commitInline")) {
				seen.Store(true)
			}
		}}
	}
	s := c.startServers()[0]
	payload := make([]byte, s.r.sizes.Payload) // fills a value
	copy(payload, marker)
	for range 200 {
		_, err := s.Append(longContext(t), slices.Repeat([][]byte{payload}, 8))
		if must(t, err); seen.Load() {
			return
		}
	}
	t.Error("the disk goroutine has written all groups")
}
