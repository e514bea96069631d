package pages

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	"pgregory.net/rapid"

	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/size"
)

// must ends the test if an error is not nil.
var must = ensure.NoError

// image creates a database with bbolt and returns the contents of its file.
func image(t testing.TB, path string, steps ...func(*bbolt.Tx) error) []byte {
	t.Helper()
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: PageBytes, NoFreelistSync: false, FreelistType: bbolt.FreelistMapType, NoSync: true})
	must(t, err)
	for _, step := range steps {
		must(t, db.Update(step))
	}
	must(t, db.Close())
	data, err := os.ReadFile(path)
	must(t, err)
	return data
}

// fill returns a step that puts a range of keys into a bucket, with values of size bytes.
func fill(bucket string, from, to, size int) func(*bbolt.Tx) error {
	return func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists([]byte(bucket))
		for i := from; i < to && err == nil; i++ {
			err = b.Put(fmt.Appendf(nil, "%08d", i), bytes.Repeat([]byte{byte(i)}, size))
		}
		return err
	}
}

// line returns a line that identifies a key and its value.
func line(path string, key, value []byte) string {
	b := append(append([]byte(path), key...), '=')
	b = binary.NativeEndian.AppendUint32(b, uint32(len(value)))
	return string(binary.NativeEndian.AppendUint32(b, crc32.ChecksumIEEE(value)))
}

// content returns a line for each key that a walk finds, and the problems that it reports.
func content(data []byte) (lines []string, problems []Problem) {
	f := New("db", bytes.NewReader(data), int64(len(data)))
	m, problems, err := f.Newest()
	if err != nil {
		return nil, problems
	}
	w := f.Walk(m, func(p Problem) { problems = append(problems, p) })
	var walk func(t Tree, path string) error
	walk = func(t Tree, path string) error {
		return w.Each(t, nil, func(e *Element) error {
			if e.Bucket {
				name := path + string(e.Key) + "/"
				t, err := e.Tree()
				lines = append(lines, fmt.Sprint(name, t.Sequence))
				if err != nil {
					problems = append(problems, Problem{Offset: e.At, Detail: err.Error()})
					return nil
				}
				return walk(t, name)
			}
			v, err := e.Value(nil)
			if err == nil {
				lines = append(lines, line(path, e.Key, v))
			}
			return nil
		})
	}
	if err := walk(w.Root(), ""); err != nil {
		panic(err)
	}
	w.Rest()
	return lines, problems
}

// referenceContent returns the same lines, read by bbolt.
func referenceContent(t interface {
	Helper()
	Fatal(...any)
}, path string) (lines []string) {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, PageSize: PageBytes})
	must(t, err)
	defer db.Close()
	var walk func(b *bbolt.Bucket, path string) error
	walk = func(b *bbolt.Bucket, path string) error {
		return b.ForEach(func(k, v []byte) error {
			if v == nil {
				lines = append(lines, fmt.Sprint(path+string(k)+"/", b.Bucket(k).Sequence()))
				return walk(b.Bucket(k), path+string(k)+"/")
			}
			lines = append(lines, line(path, k, v))
			return nil
		})
	}
	must(t, db.View(func(tx *bbolt.Tx) error {
		return tx.ForEach(func(name []byte, b *bbolt.Bucket) error {
			lines = append(lines, fmt.Sprint(string(name)+"/", b.Sequence()))
			return walk(b, string(name)+"/")
		})
	}))
	return lines
}

// Whatever was changed through bbolt, the walk must find the same
// contents as bbolt, account for every page, and report no problem.
func TestAWalkFindsWhatBboltFinds(t *testing.T) {
	top := t.TempDir()
	run := 0
	rapid.Check(t, func(t *rapid.T) {
		run++
		path := filepath.Join(top, fmt.Sprint(run))
		db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: PageBytes, FreelistType: bbolt.FreelistMapType, NoSync: true})
		must(t, err)
		for range rapid.IntRange(1, 6).Draw(t, "transactions") {
			must(t, db.Update(func(tx *bbolt.Tx) error { return change(t, tx) }))
		}
		must(t, db.Close())
		data, err := os.ReadFile(path)
		must(t, err)
		got, problems := content(data)
		if len(problems) > 0 {
			t.Fatalf("reported %v", problems)
		}
		if want := referenceContent(t, path); !slices.Equal(got, want) {
			t.Fatalf("got %d lines, want %d", len(got), len(want))
		}
		must(t, os.Remove(path))
	})
}

// change makes random changes to a bucket, or to a bucket in it.
func change(t *rapid.T, tx *bbolt.Tx) error {
	for range rapid.IntRange(1, 4).Draw(t, "changes") {
		name := []byte{byte('a' + rapid.IntRange(0, 2).Draw(t, "bucket"))}
		b, err := tx.CreateBucketIfNotExists(name)
		if err == nil && rapid.IntRange(0, 3).Draw(t, "nested") == 0 {
			b, err = b.CreateBucketIfNotExists([]byte("nested"))
		}
		if err != nil {
			return err
		}
		from, n := rapid.IntRange(0, 300).Draw(t, "from"), rapid.IntRange(0, 120).Draw(t, "n")
		size := rapid.SampledFrom([]int{0, 1, 8, 100, 1000, 5000, 20000}).Draw(t, "size")
		b.FillPercent = rapid.SampledFrom([]float64{0.5, 1}).Draw(t, "fill")
		what := rapid.IntRange(0, 9).Draw(t, "what")
		for i := from; i < from+n && err == nil; i++ {
			key := fmt.Appendf(nil, "%06d", i)
			switch {
			case what < 6 && i%(what+1) == 0:
				err = b.Put(key, bytes.Repeat([]byte{byte(i)}, size))
			case what < 9:
				err = b.Delete(key)
			}
		}
		if err == nil && what == 9 {
			err = tx.DeleteBucket(name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func TestAWalkBeginsAtAKey(t *testing.T) {
	data := image(t, filepath.Join(t.TempDir(), "db"), fill("b", 0, 5000, 50), fill("b", 5000, 9000, 50))
	f := New("db", bytes.NewReader(data), int64(len(data)))
	m, _, err := f.Newest()
	must(t, err)
	for _, from := range []int{0, 1, 77, 4999, 5000, 8999, 9000} {
		w := f.Walk(m, func(p Problem) { t.Error(p) })
		var first []string
		must(t, w.Each(w.Root(), nil, func(e *Element) error {
			b, err := e.Tree()
			must(t, err)
			enough := errors.New("enough")
			err = w.Each(b, fmt.Appendf(nil, "%08d", from), func(e *Element) error {
				first = append(first, string(e.Key))
				return enough
			})
			if errors.Is(err, enough) {
				return nil
			}
			return err
		}))
		if want := fmt.Sprintf("%08d", from); from < 9000 && !slices.Equal(first, []string{want}) || from == 9000 && first != nil {
			t.Errorf("from %s on: %q", want, first)
		}
		if w.Stats.Leaves > 2 {
			t.Errorf("from %d on: read %d leaves", from, w.Stats.Leaves)
		}
	}
}

func TestBranchesAreCheckedWithoutTheirLeaves(t *testing.T) {
	data := image(t, filepath.Join(t.TempDir(), "db"), fill("b", 0, 3000, 50))
	var root uint64
	branches := func() (s Stats, problems []Problem) {
		f := New("db", bytes.NewReader(data), int64(len(data)))
		m, _, err := f.Newest()
		must(t, err)
		w := f.Walk(m, func(p Problem) { problems = append(problems, p) })
		must(t, w.Each(w.Root(), nil, func(e *Element) error {
			b, err := e.Tree()
			root = b.root
			w.Branches(b)
			return err
		}))
		w.Rest()
		return w.Stats, problems
	}
	if s, problems := branches(); s.Branches != 1 || s.Leaves != 1 || len(problems) > 0 {
		t.Errorf("%+v, and reported %v", s, problems)
	}
	first := data[root*PageBytes+headerBytes+8:][:8]
	second := data[root*PageBytes+headerBytes+elementBytes+8:][:8]
	for what, child := range map[string]uint64{"itself": root, "its second child": binary.NativeEndian.Uint64(second), "a meta page": 1} {
		was := binary.NativeEndian.Uint64(first)
		binary.NativeEndian.PutUint64(first, child)
		if _, problems := branches(); len(problems) == 0 {
			t.Errorf("the first child of the root is %s, but nothing was reported", what)
		}
		binary.NativeEndian.PutUint64(first, was)
	}
}

// Each byte of a database is used or unused. A change of a used byte must be
// reported for the same page, unless the byte belongs to a value, for which the
// owner of the database stores a checksum, or to a key of a branch or leaf.
// A longer length of an inline bucket at the end of a page is harmless, and is not reported.
// At full size, every byte is changed, and otherwise a sample.
func TestEveryFlippedByteOfThePagesIsFound(t *testing.T) {
	data := image(t, filepath.Join(t.TempDir(), "db"),
		fill("big", 0, 90, 60), fill("small", 0, 3, 10), fill("long", 0, 2, 5000), fill("big", 10, 80, 59), fill("big", 20, 70, 58))
	data = data[:bytes.LastIndexFunc(data, func(r rune) bool { return r != 0 })+PageBytes]
	f := New("db", bytes.NewReader(data), int64(len(data)))
	m, problems, err := f.Newest()
	if err != nil || len(problems) > 0 {
		t.Fatal(err, problems)
	}
	whole, _ := content(data)
	structure, values := meant(t, f, m)
	// The third and last element of the root is the inline bucket "small". An element ends with the length of its value.
	inlineLength := int(f.Walk(m, nil).Root().root)*PageBytes + headerBytes + 3*elementBytes - 4
	found, slack := 0, 0
	for off := 0; off < len(data); off += size.Among(21, 3, 1) {
		data[off] ^= 1 << (off / 3 % 8)
		lines, problems := content(data)
		switch {
		case structure[off] && len(problems) == 0 && len(lines) == len(whole) && !slices.Equal(lines, whole):
			found++ // the length of the last value in a page, which changes that value
		case off == inlineLength && len(problems) == 0 && slices.Equal(lines, whole):
			slack++ // the bucket has only gained unused bytes of its page
		case structure[off] && len(problems) == 0:
			t.Errorf("byte %d of page %d was flipped, but nothing was reported", off%PageBytes, off/PageBytes)
		case structure[off]:
			found++
		case values[off] && slices.Equal(lines, whole):
			t.Errorf("byte %d of page %d belongs to a value, but the flip has no effect", off%PageBytes, off/PageBytes)
		case !values[off] && (len(problems) > 0 || !slices.Equal(lines, whole)):
			t.Errorf("byte %d of page %d is unused, but: %v", off%PageBytes, off/PageBytes, problems)
		case !values[off]:
			slack++
		}
		data[off] ^= 1 << (off / 3 % 8)
	}
	t.Logf("%d bytes: %d of structure, all found; %d of values; %d unused", len(data), found, len(values), slack)
	if found == 0 || slack == 0 || len(values) == 0 {
		t.Error("want some of each")
	}
}

// meant returns which bytes of the file are structure, and which are values and keys of leaves.
func meant(t *testing.T, f *File, m Meta) (structure, values map[int]bool) {
	structure, values = map[int]bool{}, map[int]bool{}
	add := func(to map[int]bool) func(at, n int64) {
		return func(at, n int64) {
			for i := at; i < at+n; i++ {
				to[int(i)] = true
			}
		}
	}
	w := f.Walk(m, func(p Problem) { t.Error(p) })
	w.Data = add(structure)
	var visit func(e *Element) error
	visit = func(e *Element) error {
		if !e.Bucket {
			add(values)(e.At, int64(len(e.Key))+e.Bytes)
			return nil
		}
		add(values)(e.At, int64(len(e.Key)))
		add(values)(e.ValueAt()+8, 8) // the sequence
		tree, err := e.Tree()
		must(t, err)
		return w.Each(tree, nil, visit)
	}
	must(t, w.Each(w.Root(), nil, visit))
	w.Rest()
	for _, page := range []int64{0, PageBytes} {
		add(structure)(page, headerBytes+MetaBytes)
	}
	for off := range values {
		delete(structure, off)
	}
	return structure, values
}

func TestBothMetaPagesAreJudged(t *testing.T) {
	data := image(t, filepath.Join(t.TempDir(), "db"), fill("b", 0, 10, 10), fill("b", 10, 20, 10))
	f := New("db", bytes.NewReader(data), int64(len(data)))
	m, _, err := f.Newest()
	must(t, err)
	newest := int64(m.Transaction%2) * PageBytes
	data[newest] ^= 1 // bbolt ignores the header of a meta page
	if same, problems, err := f.Newest(); err != nil || same != m || len(problems) != 1 || problems[0].Offset != newest {
		t.Errorf("%+v, %v, %v", same, problems, err)
	}
	data[newest] ^= 1
	data[newest+headerBytes+20] ^= 1
	before, problems, err := f.Newest()
	if err != nil || before.Transaction != m.Transaction-1 || len(problems) != 1 || problems[0].Offset != newest {
		t.Errorf("%+v, %v, %v", before, problems, err)
	}
	data[PageBytes-newest+headerBytes] ^= 1
	if _, problems, err := f.Newest(); err == nil || len(problems) != 2 || !strings.Contains(err.Error(), "db: neither") {
		t.Errorf("%v, %v", problems, err)
	}
}

func TestACutFileIsReadAsFarAsItGoes(t *testing.T) {
	data := image(t, filepath.Join(t.TempDir(), "db"), fill("b", 0, 400, 60))
	for cut := 0; cut < len(data); cut += 777 {
		_, problems := content(data[:cut])
		f := New("db", bytes.NewReader(data), int64(len(data)))
		m, _, err := f.Newest()
		must(t, err)
		if int64(cut) < int64(m.Pages)*PageBytes && len(problems) == 0 {
			t.Errorf("cut to %d bytes of %d pages: nothing was reported", cut, m.Pages)
		}
	}
}

// FuzzWalk damages a database at any position, with or without correct checksums
// in the meta pages. The walk must end, and return nothing from outside the file.
func FuzzWalk(f *testing.F) {
	whole := image(f, filepath.Join(f.TempDir(), "db"), fill("big", 0, 300, 60), fill("small", 0, 3, 10), fill("huge", 0, 3, 9000), fill("big", 10, 290, 59))
	f.Add(uint32(0), []byte{}, uint32(0), false)
	f.Add(uint32(8), []byte{1, 2, 3, 4}, uint32(0), false)
	f.Add(uint32(3*PageBytes+8), []byte{3, 0, 0xff, 0xff}, uint32(0), false)
	f.Add(uint32(3*PageBytes+headerBytes), []byte{0xff, 0xff, 0xff, 0xff, 1, 2, 3, 4}, uint32(0), false)
	f.Add(uint32(2*PageBytes+8), []byte{0x10, 0, 0xff, 0xff}, uint32(0), false)
	f.Add(uint32(headerBytes+16), []byte{1, 2}, uint32(0), true)
	f.Add(uint32(headerBytes+40), []byte{0, 0, 0xff, 0, 0, 0xff}, uint32(5000), true)
	f.Fuzz(func(t *testing.T, at uint32, damage []byte, cut uint32, resealed bool) {
		data := bytes.Clone(whole[:len(whole)-int(cut)%len(whole)])
		for i, b := range damage {
			data[(int(at)+i)%len(data)] ^= b
		}
		if resealed {
			reseal(data)
		}
		for _, p := range second(content(data)) {
			if p.Offset < 0 || p.Detail == "" {
				t.Errorf("reported %+v", p)
			}
		}
	})
}

func second[A, B any](_ A, b B) B { return b }

// reseal writes correct checksums to the meta pages, so that the damage is read.
func reseal(data []byte) {
	for _, page := range []int{0, PageBytes} {
		if meta := data[min(page+headerBytes, len(data)):]; len(meta) >= MetaBytes {
			binary.NativeEndian.PutUint64(meta[56:], metaSum(meta))
		}
	}
}
