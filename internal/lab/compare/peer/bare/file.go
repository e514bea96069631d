package main

import (
	"fmt"
	"log"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// fileBytes is the size of a file. Only the last one is kept.
const fileBytes = 64 << 20

// store writes the stream to files in dir: all that has arrived at once, and then
// one fdatasync. It calls done after each.
func (s *stream) store(dir string, done func(to int64)) {
	var f *os.File
	var err error
	for at, free := int64(0), int64(0); ; {
		b := s.after(at)
		if int64(len(b)) > free {
			if f, err = next(f, dir, at); err != nil {
				break
			}
			free = fileBytes
		}
		if _, err = f.WriteAt(b, fileBytes-free); err != nil {
			break
		}
		if err = unix.Fdatasync(int(f.Fd())); err != nil {
			break
		}
		at, free = at+int64(len(b)), free-int64(len(b))
		done(at)
	}
	log.Fatal(fmt.Errorf("store: %w", err))
}

// next creates the file for what follows position at, with its space
// allocated, and removes the last one.
func next(last *os.File, dir string, at int64) (*os.File, error) {
	if last != nil {
		last.Close()
		if err := os.Remove(last.Name()); err != nil {
			return nil, err
		}
	}
	f, err := os.Create(filepath.Join(dir, fmt.Sprintf("%d.log", at)))
	if err != nil {
		return nil, err
	}
	return f, unix.Fallocate(int(f.Fd()), 0, 0, fileBytes)
}
