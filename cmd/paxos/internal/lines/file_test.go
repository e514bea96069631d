package lines

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/hashicorp/go-hclog"

	"paxos/list"
	"paxos/protocol"
)

func storeNamed(name string) func() (string, error) {
	return func() (string, error) { return name, nil }
}

func TestAFileLosesNoValueAndRepeatsNone(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	write := func(f *File, from, to uint64) {
		for i := from; i < to; i++ {
			check(f.Write(i, 1, protocol.AppendPayload(nil, strconv.AppendUint(nil, i, 10))))
		}
	}
	read := func(pattern string) (all string) {
		paths, _ := filepath.Glob(pattern)
		for _, path := range paths {
			data, err := os.ReadFile(path)
			check(err)
			all += string(data)
		}
		return all
	}
	// The first run has synced 5 and 6. The second one writes the values below 9.
	for _, c := range []struct {
		name, found, store string
		resumes            bool
		from               uint64
		want, aside        string
	}{
		{"stopped", "5\n6\n", "a", true, 7, "5\n6\n7\n8\n", ""},
		{"killed within a line", "5\n6\n7\n8", "a", true, 7, "5\n6\n7\n8\n", ""},
		{"power failure", "5\n6\n\x00\x00\x00", "a", true, 7, "5\n6\n7\n8\n", ""},
		{"a gap", "5\n6\n", "a", true, 8, "5\n6\n8\n", ""},
		{"killed, then a gap", "5\n6\n7\n", "a", true, 8, "8\n", "5\n6\n7\n"},
		{"replaced", "6\n7\n", "a", false, 8, "8\n", "6\n7\n"},
		{"appended to", "5\n6\nx\n", "a", true, 7, "7\n8\n", "5\n6\nx\n"},
		{"emptied", "", "a", false, 8, "8\n", ""},
		{"emptied, and another store", "", "b", false, 6, "6\n7\n8\n", ""},
		{"another store", "5\n6\n", "b", false, 7, "7\n8\n", "5\n6\n"},
		{"a start that fails", "5\n6\n7", "b", false, 9, "5\n6\n7", ""},
	} {
		path := filepath.Join(t.TempDir(), "values")
		f, err := OpenFile(path, ContinueIfGone, storeNamed("a"), hclog.NewNullLogger())
		check(err)
		write(f, 5, 7)
		check(f.Close())
		check(os.WriteFile(path, []byte(c.found), 0o600))

		f, err = OpenFile(path, BeginIfGone, storeNamed(c.store), hclog.NewNullLogger())
		check(err)
		if next, ok := f.Next(); ok != c.resumes || ok && next != 7 {
			t.Errorf("%s: the next index is %d, %v", c.name, next, ok)
		}
		write(f, c.from, 9)
		check(f.Close())
		if got, aside := read(path), read(path+".before-*"); got != c.want || aside != c.aside {
			t.Errorf("%s: %q, and %q put aside", c.name, got, aside)
		}
	}

	path := filepath.Join(t.TempDir(), "values")
	open := func(store string) *File {
		f, err := OpenFile(path, ContinueIfGone, storeNamed(store), hclog.NewNullLogger())
		check(err)
		t.Cleanup(func() { f.Close() })
		return f
	}
	f := open("a")
	write(f, 0, 3)
	check(os.Truncate(path, 0))
	write(f, 3, 4)
	check(f.Flush(20))
	if next, ok := open("a").Next(); read(path) != "3\n" || next != 20 || !ok {
		t.Errorf("after a rotation and a gap without a value: %q, next %d, %v", read(path), next, ok)
	}
	if err := open("b").Flush(21); !errors.Is(err, list.ErrTrimmed) {
		t.Errorf("another store begins after a gap: %v", err)
	}
	check(os.Remove(path))
	if err := open("b").Flush(21); !errors.Is(err, list.ErrTrimmed) {
		t.Errorf("another store begins after a rotation and a gap: %v", err)
	}
	check(f.tailFile.Close()) // the first learner is killed
	anew, err := OpenFile(path, BeginIfGone, storeNamed("b"), hclog.NewNullLogger())
	check(err)
	check(errors.Join(anew.Flush(21), anew.Close())) // a new file has no gap
}

// heldWriter blocks each write until the test has taken it, and has supplied its result.
type heldWriter struct {
	began  chan struct{}
	result chan error
}

func (w heldWriter) Write(b []byte) (int, error) {
	w.began <- struct{}{}
	return len(b), <-w.result
}

func TestFlushWaitsForAWriteThatHasBegun(t *testing.T) {
	for _, want := range []error{nil, os.ErrClosed} {
		w := heldWriter{make(chan struct{}), make(chan error)}
		p := NewPrinter(w, nil)
		_ = p.PrintLine([]byte("a"))
		<-w.began
		go func() { w.result <- want }()
		if err := p.Flush(); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
		_ = p.Close()
	}
}

func TestASecondLearnerLeavesTheFileAlone(t *testing.T) {
	path := filepath.Join(t.TempDir(), "values")
	for _, store := range []string{"first", "second"} {
		f, err := OpenFile(path, ContinueIfGone, storeNamed(store), hclog.NewNullLogger())
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		err = f.Write(0, 1, protocol.AppendPayload(nil, []byte(store)))
		if text, _ := os.ReadFile(path); (err == nil) != (store == "first") || string(text) != "first\n" {
			t.Errorf("the %s learner: %v, and the file has %q", store, err, text)
		}
	}
}
