package input

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"sync"
)

// Stdin is the file name for standard input and, for output files,
// standard output. A file with this name can be specified as ./-
const Stdin = "-"

// standard is the standard input of the process. It allows only one reader.
var standard = struct {
	sync.Mutex
	in    io.Reader
	taken bool
	text  []byte // text that ReadText has read from in
}{in: os.Stdin}

// Rewind makes the text that ReadText has read from standard
// input available again, for processes that reload their files.
func Rewind() {
	standard.Lock()
	defer standard.Unlock()
	if standard.text != nil {
		standard.in, standard.taken = bytes.NewReader(standard.text), false
	}
}

// Open opens the named file for reading. "-" is standard input, which can be opened only once.
func Open(name string) (io.ReadCloser, error) {
	if name != Stdin {
		return os.Open(name)
	}
	standard.Lock()
	defer standard.Unlock()
	if standard.taken {
		return nil, fmt.Errorf("%s is read for something else already: name a file", Name(name))
	}
	standard.taken = true
	return keptOpen{standard.in}, nil
}

// keptOpen is standard input, which Close leaves open.
type keptOpen struct{ io.Reader }

func (keptOpen) Close() error { return nil }

// Name returns the name of the file for messages.
func Name(name string) string {
	if name == Stdin {
		return "standard input"
	}
	return name
}

// ReadText reads and decodes a file of at most limit bytes.
func ReadText(name string, limit int) ([]byte, error) {
	f, err := Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if err == nil && len(text) > limit {
		err = fmt.Errorf("larger than %d bytes", limit)
	}
	if name == Stdin {
		standard.Lock()
		standard.text = text
		standard.Unlock()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", Name(name), err)
	}
	return Decode(text), nil
}
