package lines

import (
	"bytes"
	"encoding/json"
	"hash/crc32"
	"io"
	"os"

	"paxos/internal/base/crc"
)

// tail describes the values that a File has after its saved position. With it, a killed run's values
// need not be written again, which is impossible once the list has trimmed them.
//
// Neither these values nor the tail file are synced. Invariant: a tail counts only if all its bytes have its checksum.
type tail struct {
	After  position `json:"after"`
	Values uint64   `json:"values"`
	Bytes  int64    `json:"bytes"`
	Sum    uint32   `json:"crc32c"`
}

const tailSuffix = ".tail"

// extendTail must precede the write of a text with count values. It records
// the tail with and without the text, so that one of them fits whenever a kill comes.
func (f *File) extendTail(count int, text []byte) (err error) {
	if f.tailFile == nil {
		if f.tailFile, err = openTail(f.path + tailSuffix); err != nil {
			return err
		}
	}
	without := f.tail
	f.tail.Values += uint64(count)
	f.tail.Bytes += int64(len(text))
	f.tail.Sum = crc.Extend(f.tail.Sum, text)
	both, _ := json.Marshal([]tail{f.tail, without}) // they have only strings and numbers
	_, err = f.tailFile.WriteAt(append(both, '\n'), 0)
	return err
}

// openTail opens a tail file. It replaces one that it cannot write to, such as that of another user.
func openTail(path string) (*os.File, error) {
	if file, err := os.OpenFile(path, os.O_WRONLY, 0); err == nil {
		return file, nil
	}
	_ = os.Remove(path) // Create reports what is in the way
	return os.Create(path)
}

// recoverTail moves the position past the longest recorded tail that the file has.
func (f *File) recoverTail() {
	recorded, err := os.ReadFile(f.path + tailSuffix)
	line, _, _ := bytes.Cut(recorded, []byte("\n")) // the rest is left from a longer line
	var tails []tail
	if err != nil || json.Unmarshal(line, &tails) != nil {
		return // the saved position is always safe
	}
	for _, t := range tails {
		if t.After == f.tail.After && f.hasTail(t) {
			f.tail = t
			f.at.Index += t.Values
			f.at.Offset += t.Bytes
			return
		}
	}
}

func (f *File) hasTail(t tail) bool {
	sum := crc32.New(crc.Table)
	n, err := io.Copy(sum, io.NewSectionReader(f.file, t.After.Offset, t.Bytes))
	return err == nil && n == t.Bytes && sum.Sum32() == t.Sum
}
