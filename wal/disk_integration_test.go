//go:build integration

package wal

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"paxos/internal/lab/testutil/needs"
)

// The disk is a tmpfs of one and a half segments, which is really
// full. crash_test.go tests the same with an injected ENOSPC.
func TestAFullDiskEndsTheLogAndLosesNothing(t *testing.T) {
	dir := needs.Disk(t, "192k")
	o := diskOptions(filepath.Join(dir, "log"))
	o.SegmentBytes = 64 << 10
	ballast := filepath.Join(dir, "ballast")
	must(t, os.WriteFile(ballast, make([]byte, 64<<10), 0o600))

	l, _, _, err := tryOpen(o, Position{})
	must(t, err)
	want, err := fillDisk(l)
	if !errors.Is(err, unix.ENOSPC) {
		t.Fatalf("after %d records: %v", len(want), err)
	}
	if _, again := l.Commit(batchOf("more")); again != err || l.Close() != err {
		t.Errorf("the error was not final: %v", again)
	}

	l, records, _, err := tryOpen(o, Position{}) // still full
	must(t, err)
	wantRecords(t, records, want...)
	must(t, l.Close())

	must(t, os.Remove(ballast))
	l, records, _, err = tryOpen(o, Position{})
	must(t, err)
	wantRecords(t, records, want...)
	more, err := fillDisk(l)
	if len(more) < 30 {
		t.Errorf("only %d records after space was freed", len(more))
	}
	if l.Close() != err {
		t.Error("the error was not final")
	}
}

// fillDisk commits until the disk is full.
func fillDisk(l *Log) (acknowledged []string, err error) {
	for i := range 1000 {
		p := strings.Repeat("x", 1000+i%7)
		if _, err := l.Commit(batchOf(p)); err != nil {
			return acknowledged, err
		}
		acknowledged = append(acknowledged, p)
	}
	return acknowledged, nil
}
