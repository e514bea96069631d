package lines

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"sync"

	"paxos/internal/base/crc"
	"paxos/internal/sys/system"
)

// tail describes the values that a File has after its saved position. With it, a killed run's values
// need not be written again, which is impossible once the list has trimmed them.
//
// Neither these values nor the tail file are synced. Invariant: a tail counts only if all its bytes have its checksum,
// or if the file is gone and the host has not restarted, so that no write was lost.
type tail struct {
	After  position `json:"after"`
	Values uint64   `json:"values"`
	Bytes  int64    `json:"bytes"`
	Sum    uint32   `json:"crc32c"`

	Written bool `json:"written,omitempty"` // the write of its last values has returned
}

const tailSuffix = ".tail"

// with returns the tail that also has a text with count values.
func (t tail) with(count int, text []byte) tail {
	t.Values += uint64(count)
	t.Bytes += int64(len(text))
	t.Sum = crc.Extend(t.Sum, text)
	t.Written = false
	return t
}

// end returns the position after the tail. Its Sum is that of the saved position.
func (t tail) end() position {
	at := t.After
	at.Index += t.Values
	at.Offset += t.Bytes
	return at
}

// recordTails records the tails that the file may have, the longest first.
func (f *File) recordTails(tails ...tail) error {
	line, _ := json.Marshal(tails) // they have only strings and numbers
	_, err := f.tailFile.WriteAt(append(line, '\n'), 0)
	return err
}

// openTail opens a tail file. It replaces one that it cannot write to, such as that of another user.
func openTail(path string) (*os.File, error) {
	if file, err := os.OpenFile(path, os.O_WRONLY, 0); err == nil {
		return file, nil
	}
	_ = os.Remove(path) // the next call reports what is in the way
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, system.FileMode)
}

// bootID returns a text that changes when the host restarts. Where the system has none, it changes with each process.
var bootID = sync.OnceValue(func() string {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || len(id) == 0 {
		return rand.Text()
	}
	return string(bytes.TrimSpace(id))
})

// record is what an earlier run has recorded of its file.
type record struct {
	saved   position
	tails   []tail // after saved, the longest first
	current bool   // the run was killed, but none of its writes was lost
}

// readTails returns the record for a saved position, from the tail file at path.
func readTails(path string, saved position) (record, error) {
	r := record{saved: saved}
	text, err := readFile(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return r, nil // the saved position is always safe
	} else if err != nil {
		return r, err
	}
	line, _, _ := bytes.Cut(text, []byte("\n")) // the rest is left from a longer line
	var tails []tail
	if json.Unmarshal(line, &tails) != nil {
		return r, nil
	}
	r.current = saved.Boot == bootID()
	for _, t := range tails {
		if t.After == saved {
			r.tails = append(r.tails, t)
		}
	}
	return r, nil
}

// least returns the tail that the run has certainly written.
func (r record) least() tail {
	if !r.current || len(r.tails) == 0 {
		return tail{After: r.saved}
	}
	if r.tails[0].Written {
		return r.tails[0]
	}
	return r.tails[len(r.tails)-1]
}

// exact reports whether the run has certainly written no more than the least tail.
func (r record) exact() bool {
	stopped := r.saved.Boot == ""
	longer := len(r.tails) > 0 && r.tails[0] != r.least()
	return (stopped || r.current) && !longer && !r.saved.Leftover
}

// empty reports whether the run has certainly left its file empty.
func (r record) empty() bool { return r.exact() && r.mayBeEmpty() }

// mayBeEmpty reports whether the run's file can be empty although no other program has changed it.
func (r record) mayBeEmpty() bool { return r.least().end().Offset == 0 }

// find returns the longest tail that a file has, or false if the file does not even have the saved position.
func (r record) find(file *os.File) (found tail, ok bool, err error) {
	if sum, whole, err := sumBefore(file, r.saved.Offset); err != nil || !whole || sum != r.saved.Sum {
		return tail{}, false, err
	}
	for _, t := range r.tails {
		sum, whole, err := sumOf(file, r.saved.Offset, t.Bytes)
		if err != nil {
			return tail{}, false, err
		}
		if whole && sum == t.Sum {
			return t, true, nil
		}
	}
	return tail{After: r.saved}, true, nil
}
