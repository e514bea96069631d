package kv

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"paxos/internal/folder/diskread"
	"paxos/internal/folder/pages"
	"paxos/internal/lab/testutil/size"
)

func key(n int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }

// sealed returns n random bytes followed by their checksum.
func sealed(rng *rand.Rand, n int) []byte {
	v := make([]byte, n)
	for i := range v {
		v[i] = byte(rng.Uint32())
	}
	return binary.NativeEndian.AppendUint32(v, crc32.ChecksumIEEE(v))
}

func whole(v []byte) bool {
	n := len(v) - 4
	return n >= 0 && crc32.ChecksumIEEE(v[:n]) == binary.NativeEndian.Uint32(v[n:])
}

// fill stores chunks of different sizes and a counter, in several transactions.
func fill(t testing.TB, db DB, rng *rand.Rand, from, to int) {
	t.Helper()
	for n := from; n < to; n += 5 {
		must(t, db.Update(func(tx Tx) error {
			for i := n; i < n+5; i++ {
				must(t, tx.Put("chunks", key(i), sealed(rng, 1+rng.IntN(3*boltPageBytes))))
			}
			return tx.Put("meta", []byte("count"), sealed(rng, 100))
		}))
	}
}

// readAll reads the whole database and returns the number of intact
// values. Any error except ErrCorrupt fails the test, and so does a panic.
func readAll(t *testing.T, path string) (count int, err error) {
	t.Helper()
	db, err := OpenBolt(path, false)
	if err == nil {
		for _, b := range []Bucket{"chunks", "meta"} {
			err = errors.Join(err, db.View(func(tx Tx) error {
				return tx.Each(b, nil, func(key, value []byte) error {
					if whole(value) {
						count++
					}
					return nil
				})
			}))
		}
		err = errors.Join(err, db.Close())
	}
	if err != nil && !errors.Is(err, ErrCorrupt) {
		t.Errorf("an error of another class: %v", err)
	}
	return count, err
}

// plant creates a new file, because some file systems flush a file that is overwritten.
func plant(t *testing.T, path string, image []byte) {
	t.Helper()
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	must(t, os.WriteFile(path, image, 0o600))
}

func boltImage(t *testing.T, values int) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db")
	db := open(t, OpenBolt, path)
	fill(t, db, rand.New(rand.NewPCG(1, 2)), 0, values)
	must(t, db.Close())
	return used(t, path)
}

// used returns the pages of a file that are in use. The rest is a hole.
func used(t testing.TB, path string) []byte {
	t.Helper()
	image, err := os.ReadFile(path)
	must(t, err)
	return image[:newest(image).Pages*boltPageBytes]
}

func newest(image []byte) pages.Meta {
	a, errA := pages.DecodeMeta(image[boltHeader:])
	b, errB := pages.DecodeMeta(image[boltPageBytes+boltHeader:])
	if errA == nil && (errB != nil || a.Transaction > b.Transaction) {
		return a
	}
	return b
}

// headers returns the offsets of the pages that begin with a header. The others continue long values.
func headers(image []byte) (offsets []int) {
	for at := 0; at < len(image); at += boltPageBytes {
		if binary.NativeEndian.Uint64(image[at:]) == uint64(at/boltPageBytes) {
			offsets = append(offsets, at)
		}
	}
	return offsets
}

// At the small size, it damages a fourth of the pages.
func TestDamagedPagesAreErrorsAndNeverPanics(t *testing.T) {
	image := boltImage(t, 150)
	starts := headers(image) // bbolt arranges the pages differently in each run
	path := filepath.Join(t.TempDir(), "db")
	rng := rand.New(rand.NewPCG(3, 4))
	caught, tries := 0, 400/size.Stride(4)
	for range tries {
		damaged := bytes.Clone(image)
		// Any byte, but mostly a header or an element table, which hold the structure.
		start := starts[rng.IntN(len(starts))]
		at := []int{start + rng.IntN(boltHeader), start + rng.IntN(128), rng.IntN(len(image))}[rng.IntN(3)]
		damaged[at] ^= 1 << rng.IntN(8)
		plant(t, path, damaged)
		count, err := readAll(t, path)
		if err != nil {
			caught++
		} else if count > 151 {
			t.Fatalf("%d whole values out of 151", count)
		}
	}
	if caught < tries/5 {
		t.Errorf("only %d of %d were detected by bbolt or the inspection", caught, tries)
	}
}

// A branch page that refers back to the root would make bbolt
// recurse until the stack overflows, which recover cannot catch.
func TestACircleAmongBranchPagesIsFoundBeforeBboltOpens(t *testing.T) {
	image := boltImage(t, 900)
	circles := 0
	for _, at := range headers(image) {
		page := image[at:]
		if binary.NativeEndian.Uint16(page[8:]) != boltBranch {
			continue
		}
		damaged := bytes.Clone(image)
		copy(damaged[at+boltHeader+8:], page[:8]) // the first child is the page itself
		path := filepath.Join(t.TempDir(), "db")
		plant(t, path, damaged)
		if err := inspectBolt(path); errors.Is(err, ErrCorrupt) {
			circles++
		}
		_, _ = readAll(t, path)
	}
	if circles == 0 {
		t.Error("no branch page in use was tried")
	}
}

// failing is a reader that fails at and after an offset.
type failing struct {
	*bytes.Reader
	from int64
	err  error
}

func (f failing) ReadAt(b []byte, off int64) (int, error) {
	if off >= f.from {
		return 0, f.err
	}
	return f.Reader.ReadAt(b, off)
}

func TestOnlyABadBlockIsDamage(t *testing.T) {
	image := boltImage(t, 900)
	failed := 0
	for from := int64(0); from < int64(len(image)); from += 8 * boltPageBytes {
		outage := CheckPages("db", failing{bytes.NewReader(image), from, unix.EIO}, int64(len(image)))
		err := CheckPages("db", failing{bytes.NewReader(image), from, diskread.ErrBadBlock}, int64(len(image)))
		if errors.Is(outage, ErrCorrupt) || errors.Is(outage, unix.EIO) != (err != nil) {
			t.Errorf("an outage from %d on: %v", from, outage)
		}
		if diskread.IsBadBlock(err) && errors.Is(err, ErrCorrupt) {
			failed++
		} else if err != nil {
			t.Errorf("from %d on: %v", from, err)
		}
	}
	if failed < 3 {
		t.Errorf("only %d reads failed", failed)
	}
}

func TestATornMetaPageLeavesTheTransactionBefore(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	db := open(t, OpenBolt, path)
	put(t, db, "a", "k", "1")
	put(t, db, "a", "k", "2")
	must(t, db.Close())
	image := used(t, path)
	want := map[int]string{}
	for page := range 2 {
		damaged := bytes.Clone(image)
		clear(damaged[page*boltPageBytes+40 : page*boltPageBytes+512])
		plant(t, path, damaged)
		db := open(t, OpenBolt, path)
		want[page] = content(t, db, "a", "")
		must(t, db.Close())
	}
	if want[0]+want[1] != "k=1k=2" && want[0]+want[1] != "k=2k=1" {
		t.Errorf("without meta page 0 %q, without 1 %q", want[0], want[1])
	}
	clear(image[:2*boltPageBytes])
	plant(t, path, image)
	if _, err := OpenBolt(path, true); !errors.Is(err, ErrCorrupt) {
		t.Errorf("without both: %v", err)
	}
}

func TestADatabaseOfTheOtherByteOrderIsRefusedAsSuch(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	must(t, open(t, OpenBolt, path).Close())
	image := used(t, path)
	for at := boltHeader; at < 2*boltPageBytes; at += boltPageBytes {
		slices.Reverse(image[at : at+4])
	}
	plant(t, path, image)
	if _, err := OpenBolt(path, false); err == nil || errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), "byte order") {
		t.Error(err)
	}
}

func TestACutFileIsFoundOut(t *testing.T) {
	image := boltImage(t, 100)
	path := filepath.Join(t.TempDir(), "db")
	for size := 0; size < len(image); size += 5*boltPageBytes + 1001 {
		plant(t, path, image[:size])
		if count, err := readAll(t, path); err == nil && count != 101 {
			t.Errorf("%d of %d bytes: %d values and no error", size, len(image), count)
		}
	}
}

// If a file is truncated while bbolt uses it, an access to its memory map faults.
func TestAFaultOfTheMemoryMapIsAnError(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	db := open(t, OpenBolt, path)
	fill(t, db, rand.New(rand.NewPCG(1, 2)), 0, 100)
	must(t, os.Truncate(path, 4*boltPageBytes))
	read := func() error {
		return db.View(func(tx Tx) error {
			return tx.Each("chunks", nil, func(_, v []byte) error {
				if !whole(v) {
					return errors.New("not whole")
				}
				return nil
			})
		})
	}
	for range 2 {
		if err := read(); !errors.Is(err, ErrCorrupt) {
			t.Errorf("read: %v", err)
		}
	}
	must(t, db.View(func(Tx) error { return nil })) // a read that needs no lost page
	first := db.Update(func(tx Tx) error { return tx.Clear("chunks") })
	if !errors.Is(first, ErrCorrupt) {
		t.Errorf("update: %v", first)
	}
	if err := read(); err != first { //nolint:errorlint // the identical error
		t.Errorf("read after a write has met the damage: %v", err)
	}
	must(t, db.Close())
	if debug.SetPanicOnFault(false) {
		t.Error("the goroutine was left panicking on faults")
	}
}

// A copy has the worst state that a crash can leave: the pages of a commit are written or not, in
// any order, and the last ones may be torn. It must open in the state before or after that commit.
func TestCrashCopiesReopenToACommittedState(t *testing.T) {
	dir := t.TempDir()
	path, copied := filepath.Join(dir, "db"), filepath.Join(dir, "copy")
	db := open(t, OpenBolt, path)
	rng := rand.New(rand.NewPCG(5, 6))
	var before []byte
	for round := range 25 {
		must(t, db.Update(func(tx Tx) error {
			for i := range 3 {
				must(t, tx.Put("chunks", key(3*round+i), sealed(rng, rng.IntN(2*boltPageBytes))))
			}
			return tx.Put("meta", []byte("round"), fmt.Append(nil, round))
		}))
		after := used(t, path)
		if round > 0 {
			plant(t, copied, halfCommitted(rng, before, after))
			checkRound(t, copied, round)
		}
		before = after
	}
}

// halfCommitted returns the file that a crash during a commit leaves, given the file
// before and after the commit. Any data pages may be missing. The meta page is
// written, possibly torn, only after all data pages, because bbolt syncs in between.
func halfCommitted(rng *rand.Rand, before, after []byte) []byte {
	image := append(bytes.Clone(before), make([]byte, max(0, len(after)-len(before)))...)
	all := rng.IntN(2) == 0
	for at := 2 * boltPageBytes; at < len(after); at += 512 {
		if all || rng.IntN(2) == 0 {
			copy(image[at:at+512], after[at:])
		}
	}
	if all {
		copy(image[:2*boltPageBytes], after[:rng.IntN(2*boltPageBytes+1)])
	}
	return image
}

// checkRound checks that the database has the state after this round or the previous one.
func checkRound(t *testing.T, path string, round int) {
	t.Helper()
	db, err := OpenBolt(path, false)
	must(t, err)
	defer db.Close()
	must(t, db.View(func(tx Tx) error {
		state := 0
		if _, err := fmt.Sscan(string(tx.Get("meta", []byte("round"))), &state); err != nil || state < round-1 || state > round {
			t.Errorf("round %d: found the state of round %d (%v)", round, state, err)
		}
		for i := range 3 * (state + 1) {
			if !whole(tx.Get("chunks", key(i))) {
				t.Errorf("round %d: value %d is not whole", round, i)
			}
		}
		return nil
	}))
}

func TestAHalfMadeFileIsNoDatabase(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	must(t, os.WriteFile(path+".new", []byte("half"), 0o600))
	if _, err := OpenBolt(path, false); !errors.Is(err, ErrAbsent) {
		t.Errorf("half-made: %v", err)
	}
	put(t, open(t, OpenBolt, path), "a", "k", "v")
}

func TestAFullDiskIsRecognisedWhereBboltForgetsTheErrno(t *testing.T) {
	lost := fmt.Errorf("file resize error: %s", error(unix.ENOSPC))
	if err := boltError("db", "write", lost); !errors.Is(err, unix.ENOSPC) {
		t.Errorf("%v", err)
	}
}

func BenchmarkBoltPutsOf4MiB(b *testing.B) {
	db, err := OpenBolt(filepath.Join(b.TempDir(), "db"), true)
	must(b, err)
	defer db.Close()
	value := make([]byte, 64<<10)
	b.SetBytes(4 << 20)
	b.ReportAllocs()
	n := 0
	for b.Loop() {
		must(b, db.Update(func(tx Tx) error {
			for range 64 {
				n++
				must(b, tx.Put("chunks", key(n), value))
			}
			return nil
		}))
	}
}

func TestSyncWritesTheNewestMetaPageAgain(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	db, err := OpenBolt(path, true)
	must(t, err)
	put(t, db, "b", "k", "v")
	for range 2 { // each meta page is the newest one in turn
		put(t, db, "b", "k", "w")
		before, err := os.ReadFile(path)
		must(t, err)
		must(t, db.(*boltDB).db.View(func(tx *bbolt.Tx) error {
			m, err := pages.DecodeMeta(before[metaAt(tx)+boltHeader:])
			if want := newest(before); err != nil || m != want {
				t.Errorf("newest meta page %+v, want %+v: %v", m, want, err)
			}
			return nil
		}))
		must(t, os.Chtimes(path, time.Time{}, time.Unix(1, 0)))
		must(t, db.(Syncer).Sync())
		info, err := os.Stat(path)
		must(t, err)
		if info.ModTime().Equal(time.Unix(1, 0)) {
			t.Error("nothing was written, so the kernel does not flush a page that it considers clean")
		}
		if after, err := os.ReadFile(path); err != nil || !bytes.Equal(after, before) {
			t.Errorf("the file has changed: %v", err)
		}
	}
	must(t, db.Close())
}
