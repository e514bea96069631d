package wal

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"

	"paxos/vfs"
)

// endRows covers the rows E of docs/internals/wal.md.
func endRows(t *testing.T) {
	first := forge(1).batch(1, "a")
	end := Position{1, int64(first.off)}
	beyond := Position{1, end.Offset + 48}
	for _, c := range []struct {
		row     string
		record  *endRecord
		refused bool
	}{
		{"E1", nil, false},
		{"E1", &endRecord{testID + 1, beyond}, false},
		{"E2", &endRecord{testID, Position{}}, false},
		{"E2", &endRecord{testID, end}, false},
		{"E3", &endRecord{testID, beyond}, true},
		{"E3", &endRecord{testID, Position{2, headerBytes + 48}}, true},
		{"E3", &endRecord{0, unknownEnd}, true},
	} {
		walked(c.row)
		t.Run(c.row, func(t *testing.T) {
			fsys := newMem(t, 1)
			first.writeTo(t, fsys)
			writeFile(t, fsys, endPath(testDir), []byte(strings.Repeat("garbage", 20)))
			if c.record != nil {
				must(t, writeChecked(fsys, endPath(testDir), encodeFixed(*c.record)))
			}
			l, records, _, err := tryOpen(options(fsys), Position{})
			if c.refused {
				wantCorrupt(t, err, segmentPath(1), end.Offset)
				return
			}
			must(t, err)
			last := commit(t, l, "b")
			if recorded, err := readEnd(fsys, testDir); err != nil || recorded.of(testID) != last {
				t.Errorf("recorded %v, %v; want %v", recorded, err, last)
			}
			wantRecords(t, records, "a")
		})
	}
}

// lostEnds are the ways in which a segment loses everything from an offset on.
var lostEnds = map[string]func(data []byte, from int) []byte{
	"zeroed":    func(data []byte, from int) []byte { clear(data[from:]); return data },
	"truncated": func(data []byte, from int) []byte { return data[:from] },
	"garbled": func(data []byte, from int) []byte {
		_, _ = rand.NewChaCha8([32]byte{}).Read(data[from:])
		return data
	},
}

// tenBatches commits the records 0 to 9, each in a batch of its own, and returns their ends.
func tenBatches(t *testing.T, l *Log) (ends []Position) {
	for n := range 10 {
		ends = append(ends, commit(t, l, fmt.Sprint(n)))
	}
	return ends
}

func spoil(t *testing.T, fsys vfs.FS, path string, how func(data []byte) []byte) {
	writeFile(t, fsys, path, how(readFile(t, fsys, path)))
}

func TestALostEndIsRefused(t *testing.T) {
	for name, lose := range lostEnds {
		for _, power := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, power failure: %v", name, power), func(t *testing.T) {
				mem := newMem(t, 1)
				l, _, _ := open(t, mem, Position{})
				ends := tenBatches(t, l)
				if power {
					must(t, l.SyncEnd())
					mem = mem.Crash()
				}
				mem.Kill()
				spoil(t, mem, segmentPath(1), func(data []byte) []byte { return lose(data, int(ends[3].Offset)) })
				before := disk(t, mem)
				if _, records, _, err := tryOpen(options(mem), Position{}); !errors.Is(err, ErrCorrupt) {
					t.Fatalf("opened with %d of 10 records: %v", len(records), err)
				}
				if !maps.Equal(before, disk(t, mem)) {
					t.Error("the refused log was changed")
				}
			})
		}
	}
}

// A power failure in Close can tear the recorded end, or leave an earlier one, although the marker of the close is durable.
func TestOpenRecordsTheEndThatACleanCloseHasLost(t *testing.T) {
	for _, torn := range []bool{false, true} {
		mem := newMem(t, 1)
		l, _, _ := open(t, mem, Position{})
		commit(t, l, "first")
		earlier := readFile(t, mem, endPath(l.dir))
		ends := tenBatches(t, l)
		must(t, l.Close())
		if torn {
			clear(earlier)
		}
		writeFile(t, mem, endPath(l.dir), earlier)
		l, _, _ = open(t, mem, Position{})
		must(t, l.Close())
		spoil(t, mem, segmentPath(1), func(data []byte) []byte { clear(data[ends[3].Offset:]); return data })
		if _, records, _, err := tryOpen(options(mem), Position{}); !errors.Is(err, ErrCorrupt) {
			t.Errorf("torn: %v: opened with %d of 11 records: %v", torn, len(records), err)
		}
	}
}

func salvage(o Options, from Position) (*Log, []string, error) {
	var records []string
	l, err := Salvage(o, from, func(_ Position, _ uint8, payload []byte) error {
		records = append(records, string(payload))
		return nil
	})
	return l, records, err
}

// damagedLog returns a log in which record 4 of 10 is damaged.
func damagedLog(t *testing.T, seed uint64) *vfs.Mem {
	mem := newMem(t, seed)
	l, _, _ := open(t, mem, Position{})
	ends := tenBatches(t, l)
	mem.Kill()
	spoil(t, mem, segmentPath(1), func(data []byte) []byte { data[ends[3].Offset+PayloadAt] ^= 1; return data })
	return mem
}

func TestSalvageKeepsEveryIntactRecordAndContinuesInANewSegment(t *testing.T) {
	mem := damagedLog(t, 1)
	damaged := readFile(t, mem, segmentPath(1))
	o := options(mem)
	o.KeepFrom = 1
	l, records, err := salvage(o, Position{})
	must(t, err)
	if want := strings.Split("012356789", ""); !slices.Equal(records, want) {
		t.Errorf("replayed %q, want %q", records, want)
	}
	from := l.End()
	commit(t, l, "new")
	o.FS = mem.Crash()
	_, records, _, err = tryOpen(o, from)
	must(t, err)
	wantRecords(t, records, "new")
	if !slices.Equal(damaged, readFile(t, o.FS, segmentPath(1))) {
		t.Error("the damaged segment was changed")
	}
}

// Salvage lowers no guard before its caller has stored the new position, wherever it is interrupted.
func TestAnInterruptedSalvageLeavesTheLogRefused(t *testing.T) {
	for n, finished := 1, false; !finished; n++ {
		mem := newMem(t, uint64(n))
		l, _, _ := open(t, mem, Position{})
		ends := tenBatches(t, l)
		must(t, l.SyncEnd())
		mem.Kill()
		spoil(t, mem, segmentPath(1), func(data []byte) []byte { return lostEnds["zeroed"](data, int(ends[3].Offset)) })
		l, _, err := salvage(options(vfs.NewFaulty(mem, vfs.Fault{Kinds: vfs.OpAny, N: n, Err: syscall.EIO})), Position{})
		if finished = err == nil; finished {
			_ = l.SyncEnd() // may be the operation that fails
		}
		if _, records, _, err := tryOpen(options(mem.Crash()), Position{}); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("operation %d: opened with %d of 10 records: %v", n, len(records), err)
		}
	}
}

func TestSalvageRefusesTheSegmentOfAnotherLog(t *testing.T) {
	mem := damagedLog(t, 1)
	o := options(mem)
	o.LogID++
	before := disk(t, mem)
	if _, _, err := salvage(o, Position{}); !errors.Is(err, ErrCorrupt) || !maps.Equal(before, disk(t, mem)) {
		t.Errorf("want a refusal without a change: %v", err)
	}
}

// It is unknown whose copies a journal has lost, so none of its logs may open as if it were complete.
func TestTheLogsOfADamagedJournalAreRefusedAndCanBeSalvaged(t *testing.T) {
	for name, lose := range lostEnds {
		t.Run(name, func(t *testing.T) {
			mem := newMem(t, 1)
			j, err := OpenJournal(journalOptions(mem, 1))
			must(t, err)
			l, _, err := openIn(mem, "/a", j)
			must(t, err)
			commit(t, l, "kept")
			intact := j.log.End()
			commit(t, l, "lost")
			must(t, j.SyncEnd())
			mem = mem.Crash()
			// Neither the batches nor the recorded end have reached the log's own files.
			spoil(t, mem, SegmentPath("/a", 1), func(data []byte) []byte { return lostEnds["zeroed"](data, headerBytes) })
			writeFile(t, mem, endPath("/a"), nil)
			spoil(t, mem, SegmentPath("/journal/copies", 1), func(data []byte) []byte { return lose(data, int(intact.Offset)) })

			if _, err := CheckJournal(mem, "/journal"); !errors.Is(err, ErrCorrupt) {
				t.Errorf("check: %v", err)
			}
			must(t, ReplayJournal(mem, "/journal"))
			o := options(mem.Crash())
			o.Dir = "/a"
			if _, _, _, err := tryOpen(o, Position{}); !errors.Is(err, ErrCorrupt) {
				t.Fatalf("open: %v", err)
			}
			l, records, err := salvage(o, Position{})
			if err != nil || !slices.Equal(records, []string{"kept"}) {
				t.Fatalf("salvaged %q, %v", records, err)
			}
			for after, n := o.FS.(*vfs.Mem), 0; n < 10; n++ { // what survives differs from crash to crash
				o.FS = after.Crash()
				if _, _, _, err := tryOpen(o, l.End()); err != nil {
					t.Fatalf("after a power failure: %v", err)
				}
			}
		})
	}
}
