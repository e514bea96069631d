package inspect

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/pages"
	"paxos/internal/lab/testutil/size"
	"paxos/wal"
)

// extent is a used part of a file: a frame, a header, a page's table,
// or a key with its value. A finding about damage in it must name an
// offset within it or, in the database, within the same page.
type extent struct{ begin, end int64 }

func (e extent) holds(off int64) bool { return e.begin <= off && off < e.end }

// extents returns the used parts of all files in a directory, according to their structure.
func extents(t *testing.T, dir string) map[string][]extent {
	all := map[string][]extent{}
	add := func(path string, at, n int64) { all[path] = append(all[path], extent{at, at + n}) }
	info, err := os.Stat(filepath.Join(dir, datadir.Identity))
	must(t, err)
	add(filepath.Join(dir, datadir.Identity), 0, info.Size())
	databaseExtents(t, filepath.Join(dir, datadir.Database), add)

	log := filepath.Join(dir, datadir.Log)
	var frames []wal.Found
	must(t, wal.Inspect(wal.Options{Dir: log}, wal.Position{}, func(f wal.Found) error {
		if path := wal.SegmentPath(log, f.At.Segment); len(all[path]) == 0 {
			add(path, 0, 64)
		}
		if f.Kind == wal.KindRecord || f.Kind == wal.KindCommit || f.Kind == wal.KindClose {
			frames = append(frames, f)
		}
		return nil
	}))
	for _, f := range frames[:len(frames)-1] { // nothing follows the last one, which is a clean close
		add(wal.SegmentPath(log, f.At.Segment), f.At.Offset, f.Bytes)
	}
	return all
}

// runs has the length in bytes of each page of the last database, by the page's offset.
var runs = map[int64]int64{}

func pageRun(t *testing.T, file *os.File, at int64) int64 {
	var overflow [4]byte
	_, err := file.ReadAt(overflow[:], at+12)
	must(t, err)
	return int64(1+binary.LittleEndian.Uint32(overflow[:])) * pages.PageBytes
}

func samePage(a, b int64) bool {
	for at, n := range runs {
		if a >= at && a < at+n && b >= at && b < at+n {
			return true
		}
	}
	return a/pages.PageBytes == b/pages.PageBytes
}

func databaseExtents(t *testing.T, path string, add func(path string, at, n int64)) {
	file, err := os.Open(path)
	must(t, err)
	defer file.Close()
	info, err := file.Stat()
	must(t, err)
	db := pages.New(path, file, info.Size())
	meta, problems, err := db.Newest()
	must(t, err)
	w := db.Walk(meta, func(p pages.Problem) { problems = append(problems, p) })
	w.Data = func(at, n int64) {
		add(path, at, n)
		if at%pages.PageBytes == 0 && n == 16 {
			runs[at] = pageRun(t, file, at)
		}
	}
	must(t, w.Each(w.Root(), nil, func(e *pages.Element) error {
		tree, err := e.Tree()
		must(t, err)
		return w.Values(tree, nil, func(*pages.Element) error { return nil })
	}))
	w.Rest()
	for _, page := range []int64{0, pages.PageBytes} {
		add(path, page, 16+pages.MetaBytes)
	}
	if len(problems) > 0 {
		t.Fatal(problems)
	}
}

// namedBy reports whether a finding names damage at off.
func namedBy(x Finding, path string, off int64, pieces []extent) bool {
	if x.Note && !strings.Contains(x.Detail, "before the checkpoint") || x.File != path {
		return false
	}
	if filepath.Base(path) == datadir.Database && samePage(x.Offset, off) {
		return true
	}
	return slices.ContainsFunc(pieces, func(e extent) bool { return e.holds(off) && e.holds(x.Offset) })
}

func inSome(off int64, pieces []extent) bool {
	return slices.ContainsFunc(pieces, func(e extent) bool { return e.holds(off) })
}

// A changed byte in a used part of a file must be found if something later
// follows it. The finding must name the file, and an offset in the same frame,
// element or page. Which parts are used follows only from the structure of the
// files. At full size, every such byte is changed, and otherwise a sample.
func TestEveryFlippedByteIsFoundAndNamed(t *testing.T) {
	dir := t.TempDir()
	smallStore(t, dir)
	if found, _ := findings(t, dir); len(found) > 0 {
		t.Fatalf("an intact store: %v", found)
	}
	step := size.Among[int64](305, 61, 1)
	for path, pieces := range extents(t, dir) {
		t.Run(filepath.Base(path), func(t *testing.T) { flipFile(t, dir, path, pieces, step) })
	}
}

func flipFile(t *testing.T, dir, path string, pieces []extent, step int64) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	must(t, err)
	defer file.Close()
	end := int64(0) // the end of the used parts, and a little more
	for _, e := range pieces {
		end = max(end, e.end+512)
	}
	info, err := file.Stat()
	must(t, err)
	end = min(end, info.Size())
	named, nothing := 0, 0
	for off, turn := int64(0), int64(0); off < end; off, turn = off+step, turn+1 {
		if !inSome(off, pieces) && turn%17 > 0 {
			nothing++ // a sample of these is enough
			continue
		}
		wrong := flip(t, file, dir, path, off, 1<<(turn%8), pieces)
		if wrong != "" {
			t.Errorf("bit %d of byte %d: %s", turn%8, off, wrong)
		}
		if inSome(off, pieces) {
			named++
		} else {
			nothing++
		}
	}
	t.Logf("%d bytes changed and named, %d are in no frame, element or page that is in use", named, nothing)
}

// flip changes a byte, verifies the store, and changes the byte back.
func flip(t *testing.T, file *os.File, dir, path string, off int64, mask byte, pieces []extent) string {
	var b [1]byte
	if _, err := file.ReadAt(b[:], off); err != nil && err != io.EOF {
		t.Fatal(err)
	}
	write := func(x byte) {
		_, err := file.WriteAt([]byte{x}, off)
		must(t, err)
	}
	write(b[0] ^ mask)
	defer write(b[0])
	f, err := Open(dir, Options{})
	if err != nil {
		return err.Error()
	}
	defer f.Close()
	var found []Finding
	_, err = f.Verify(t.Context(), func(x Finding) { found = append(found, x) })
	must(t, err)
	if !inSome(off, pieces) {
		if len(found) > 0 {
			return fmt.Sprintf("the byte is unused, but: %v", found)
		}
		return ""
	}
	for _, x := range found {
		if namedBy(x, path, off, pieces) {
			return ""
		}
	}
	return fmt.Sprintf("not named: %v", found)
}
