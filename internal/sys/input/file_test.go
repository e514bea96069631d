package input

import (
	"errors"
	"io"
	"os"
	"syscall"
	"testing"
)

// brokenFile is a file in which one kind of read fails.
type brokenFile struct {
	*os.File
	read, readAt error
}

func (f brokenFile) Read([]byte) (int, error)          { return 0, f.read }
func (f brokenFile) ReadAt([]byte, int64) (int, error) { return 0, f.readAt }

func TestAReadErrorIsNotTheEndOfAGrowingFile(t *testing.T) {
	file, err := os.Open("file.go")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for _, broken := range []brokenFile{{File: file, read: syscall.EIO}, {File: file, read: io.EOF, readAt: syscall.EIO}} {
		if _, err := NewGrowing(broken, io.ErrUnexpectedEOF).Read(make([]byte, 1)); !errors.Is(err, syscall.EIO) {
			t.Errorf("%+v: %v", broken, err)
		}
	}
}
