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

// Files opens the files that the user of one command names. It allows only one reader of the command's
// standard input. With a nil *Files, for names that no user has chosen, "-" is a file like any other.
type Files struct {
	mu    sync.Mutex
	stdin io.Reader
	taken bool
	text  []byte // text that ReadText has read from stdin
}

// NewFiles returns the files of a command with this standard input.
func NewFiles(stdin io.Reader) *Files { return &Files{stdin: stdin} }

// Rewind makes the text that ReadText has read from standard
// input available again, for processes that reload their files.
func (f *Files) Rewind() {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.text != nil {
		f.stdin, f.taken = bytes.NewReader(f.text), false
	}
}

func (f *Files) isStdin(name string) bool { return f != nil && name == Stdin }

// Open opens the named file for reading. "-" is standard input, which can be opened only once.
func (f *Files) Open(name string) (io.ReadCloser, error) {
	if !f.isStdin(name) {
		return os.Open(name)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.taken {
		return nil, fmt.Errorf("%s is read for something else already: name a file", Name(name))
	}
	f.taken = true
	return keptOpen{f.stdin}, nil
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
func (f *Files) ReadText(name string, limit int) ([]byte, error) {
	file, err := f.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, int64(limit)+1))
	if err == nil && len(text) > limit {
		err = fmt.Errorf("larger than %d bytes", limit)
	}
	if f.isStdin(name) {
		f.mu.Lock()
		f.text = text
		f.mu.Unlock()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", Name(name), err)
	}
	return Decode(text), nil
}
