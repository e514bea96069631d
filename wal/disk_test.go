package wal

import (
	"path/filepath"
	"strings"
	"testing"

	"paxos/vfs"
)

func diskOptions(dir string) Options {
	return Options{FS: vfs.OS{}, Dir: dir, LogID: testID}
}

func TestOnARealDisk(t *testing.T) {
	o := diskOptions(filepath.Join(t.TempDir(), "new", "log"))
	o.SegmentBytes = 64 << 10
	l, _, _, err := tryOpen(o, Position{})
	must(t, err)
	var want []string
	var from Position
	for i := range 300 {
		p := strings.Repeat("x", 10+i*3)
		end := commit(t, l, p)
		must(t, l.Prepare())
		want = append(want, p)
		if i == 200 {
			from, want = end, nil
			must(t, l.DropBefore(from))
		}
	}
	if s := l.Stats(); s.Recycled == 0 || s.Inline != 1 {
		t.Errorf("stats %+v", s)
	}
	must(t, l.Close())
	l, records, report, err := tryOpen(o, from)
	must(t, err)
	wantRecords(t, records, want...)
	if !report.Clean {
		t.Errorf("report %+v", report)
	}
	must(t, l.Close())
}
