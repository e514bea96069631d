package kv

import (
	"errors"
	"fmt"
	"io"
)

// OpenBolt returns an error: bbolt needs memory maps and file locks.
func OpenBolt(path string, _ bool) (DB, error) {
	return nil, fmt.Errorf("open database %s: %w", path, errors.ErrUnsupported)
}

// CheckPages returns an error, like OpenBolt.
func CheckPages(path string, _ io.ReaderAt, _ int64) error {
	return fmt.Errorf("check database %s: %w", path, errors.ErrUnsupported)
}

// Pin exists only with bbolt.
type Pin struct{ Meta []byte }

// Lost returns nil.
func (*Pin) Lost() <-chan struct{} { return nil }

// Release does nothing.
func (*Pin) Release() {}
