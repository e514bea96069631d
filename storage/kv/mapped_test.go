package kv

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/needs"
)

// residentOf returns how much of a file's memory maps is resident, in KiB.
func residentOf(t *testing.T, path string) (sum int) {
	t.Helper()
	needs.Linux(t, "/proc has the resident memory of a map")
	path, err := filepath.EvalSymlinks(path) // as the kernel names it
	must(t, err)
	f, err := os.Open("/proc/self/smaps")
	must(t, err)
	defer f.Close()
	ours := false
	for lines := bufio.NewScanner(f); lines.Scan(); {
		line := lines.Text()
		if head, _, _ := strings.Cut(line, " "); !strings.HasSuffix(head, ":") {
			ours = strings.HasSuffix(line, path)
		}
		var kib int
		if n, _ := fmt.Sscanf(line, "Rss: %d kB", &kib); n == 1 && ours {
			sum += kib
		}
	}
	return sum
}

// filled returns a database with 256 values of 64 KiB.
func filled(t *testing.T, path string) DB {
	t.Helper()
	d, err := OpenBolt(path, true)
	must(t, err)
	t.Cleanup(func() { d.Close() })
	must(t, d.Update(func(tx Tx) error {
		for i := range 256 {
			if err := tx.Put("b", key(i), make([]byte, 64<<10)); err != nil {
				return err
			}
		}
		return nil
	}))
	return d
}

func TestWhatWasReadOfADatabaseDoesNotStayInMemoryForEver(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	d := filled(t, path)
	sum := 0
	must(t, d.View(func(tx Tx) error {
		return tx.Each("b", nil, func(_, v []byte) error {
			for _, b := range v {
				sum += int(b) + 1
			}
			return nil
		})
	}))
	read := residentOf(t, path)
	if sum != 16<<20 || read < 15<<10 {
		t.Fatalf("the test proves nothing: %d bytes were read, %d KiB are resident", sum, read)
	}
	for range unmapAfter {
		must(t, d.Update(func(tx Tx) error { return tx.Put("b", []byte("one more"), make([]byte, 64<<10)) }))
	}
	if after := residentOf(t, path); after > read/4 {
		t.Errorf("%d KiB of the database are in memory after a few changes, %d before them", after, read)
	}
}

// A delete reads one page of each value. The kernel may read more pages around it.
func TestWhatIsDeletedDoesNotComeIntoMemory(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	d := filled(t, path)
	most := 0
	must(t, d.Update(func(tx Tx) error {
		for i := range 256 {
			if err := tx.Delete("b", key(i)); err != nil {
				return err
			}
			if i%16 == 14 { // not each time, because it is slow
				most = max(most, residentOf(t, path))
			}
		}
		return nil
	}))
	if most > 8<<10 {
		t.Errorf("%d KiB of 16 MiB were in memory", most)
	}
}

// A host has a database for each of its groups, and their maps share its address space.
func TestManyDatabasesAreOpenAtOnceOn32Bits(t *testing.T) {
	for i := range 16 {
		db := open(t, OpenBolt, filepath.Join(t.TempDir(), "db"))
		put(t, db, "b", "number", fmt.Sprint(i))
		if got := content(t, db, "b", ""); got != fmt.Sprint("number=", i) {
			t.Errorf("database %d has %s", i, got)
		}
	}
}
