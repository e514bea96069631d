package wal_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"

	"paxos/vfs"
	"paxos/wal"
)

// typeAdd is the type of a record whose payload is a number to add.
const typeAdd = 1

// state is all that a counter needs beside its log. It is saved as one file, so
// that a crash never leaves the sum of one checkpoint with the front of another.
type state struct {
	LogID uint64
	Sum   int          // when saved: of the records before Front
	Front wal.Position // where the replay begins; the log does not record it
}

// counter is a durable sum with a bounded log.
type counter struct {
	fs    vfs.FS
	path  string // of the saved state
	lock  io.Closer
	log   *wal.Log
	state state
}

// openCounter opens the counter in dir, or creates it.
func openCounter(fsys vfs.FS, dir string) (_ *counter, _ wal.Report, err error) {
	c := &counter{fs: fsys, path: filepath.Join(dir, "state.json")}
	if err := fsys.MkdirAll(dir); err != nil {
		return nil, wal.Report{}, err
	}
	// The log has a lock of its own, but a second process must not save an outdated front before it meets that one.
	if c.lock, err = fsys.Lock(filepath.Join(dir, "lock")); err != nil {
		return nil, wal.Report{}, err
	}
	defer func() {
		if err != nil {
			c.lock.Close()
		}
	}()
	err = c.load()
	if errors.Is(err, fs.ErrNotExist) {
		c.state.LogID = 1 + rand.Uint64N(math.MaxUint64)
	} else if err != nil {
		return nil, wal.Report{}, err
	}
	// Open drops the segments before the front, so the state must be durable first. A file
	// that can be read may not be durable yet: its process may have been killed within save.
	if err := c.save(); err != nil {
		return nil, wal.Report{}, err
	}
	options := wal.Options{
		FS:           fsys,
		Dir:          filepath.Join(dir, "log"),
		LogID:        c.state.LogID,
		SegmentBytes: wal.MinSegmentBytes, // so that this example fills some; omit it in a real program
	}
	var report wal.Report
	c.log, report, err = wal.Open(options, c.state.Front, func(_ wal.Position, _ uint8, payload []byte) error {
		n, err := strconv.Atoi(string(payload))
		c.state.Sum += n
		return err
	})
	if err != nil {
		return nil, wal.Report{}, err
	}
	return c, report, nil
}

// add adds the numbers durably. After a crash, the sum has all of them or none.
func (c *counter) add(numbers ...int) error {
	var batch wal.Batch
	sum := c.state.Sum
	for _, n := range numbers {
		batch.Add(typeAdd, []byte(strconv.Itoa(n)))
		sum += n
	}
	if _, err := c.log.Commit(&batch); err != nil {
		return err
	}
	c.state.Sum = sum
	return nil
}

// checkpoint saves the sum, and then drops the records that it covers. In the
// other order, a crash would leave a saved front whose segment is gone.
func (c *counter) checkpoint() error {
	c.state.Front = c.log.End()
	if err := c.save(); err != nil {
		return err
	}
	return c.log.DropBefore(c.state.Front)
}

func (c *counter) close() error { return errors.Join(c.log.Close(), c.lock.Close()) }

// save replaces the saved state, atomically and durably.
func (c *counter) save() error {
	data, err := json.Marshal(c.state)
	if err != nil {
		return err
	}
	return vfs.Replace(c.fs, c.path, data)
}

func (c *counter) load() error {
	file, err := c.fs.OpenRead(c.path)
	if err != nil {
		return err
	}
	defer file.Close()
	return json.NewDecoder(io.NewSectionReader(file, 0, math.MaxInt64)).Decode(&c.state)
}

// This example commits records, drops the front of the log, opens it again, and replays the rest.
func Example() {
	check := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	dir, err := os.MkdirTemp("", "counter")
	check(err)
	defer os.RemoveAll(dir)

	c, _, err := openCounter(vfs.OS{}, dir)
	check(err)
	for range 50 {
		check(c.add(1))
	}
	fmt.Println("segments before the checkpoint:", c.log.Stats().Segments)
	check(c.checkpoint())
	fmt.Println("segments after the checkpoint:", c.log.Stats().Segments)
	check(c.add(20, 30))
	check(c.close())

	c, report, err := openCounter(vfs.OS{}, dir)
	check(err)
	fmt.Println("replayed records:", report.Records)
	fmt.Println("sum:", c.state.Sum)
	check(c.close())

	// Output:
	// segments before the checkpoint: 3
	// segments after the checkpoint: 1
	// replayed records: 2
	// sum: 100
}
