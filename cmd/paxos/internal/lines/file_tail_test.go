package lines

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/lab/testutil/compat"
	"paxos/protocol"
)

func TestAFileNeedsNoValueAgainThatACrashHasLeftInIt(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		name, suffix, found string
		next                uint64
	}{
		{"killed", "", "a\nb\nc\n", 3},
		{"killed before a write", "", "a\nb\n", 2},
		{"killed within a write", "", "a\nb\nc", 2},
		{"power failure, with a hole", "", "a\n\x00\x00c\n", 1},
		{"power failure, without the end", "", "a\n", 1},
		{"power failure, with a torn tail file", ".tail", `[{"after":`, 1},
	} {
		path := filepath.Join(t.TempDir(), "values")
		// run expects the file to need the index from, writes the values below to, and is killed. Only the first value is synced.
		run := func(from, to uint64) {
			f, err := OpenFile(path, ContinueIfGone, storeNamed("a"), hclog.NewNullLogger())
			check(err)
			if next, _ := f.Next(); next != from {
				t.Fatalf("%s: the next index is %d, want %d", c.name, next, from)
			}
			for i := from; i < to; i++ {
				check(f.Write(i, 1, protocol.AppendPayload(nil, []byte{'a' + byte(i)})))
				if i == 0 {
					check(f.Flush(1))
				}
			}
			f.err = os.ErrClosed // so that nothing is synced
			_ = f.Close()
		}
		run(0, 3)
		refused, err := OpenFile(path, ContinueIfGone, storeNamed("a"), hclog.NewNullLogger())
		check(err)
		check(refused.Close()) // a start that writes nothing must not move the position
		check(os.WriteFile(path+c.suffix, []byte(c.found), 0o600))
		run(c.next, 4)
		run(4, 5)
		if got, err := os.ReadFile(path); string(got) != "a\nb\nc\nd\ne\n" {
			t.Errorf("%s: %q, %v", c.name, got, err)
		}

		// The tail says nothing about another position.
		check(os.WriteFile(path+positionSuffix, []byte(`{"store":"a","index":7}`), 0o600))
		check(os.WriteFile(path, []byte("b\nc\nd\ne\n"), 0o600))
		run(7, 7)
	}
}

func TestAFileIsPutAsideOnlyOnceItIsDurable(t *testing.T) {
	path := filepath.Join(t.TempDir(), "values")
	f, err := OpenFile(path, ContinueIfGone, storeNamed("a"), hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	// A folder stands for another user's tail file: even root cannot write to it.
	if err := errors.Join(os.Mkdir(path+tailSuffix, 0o700), f.Write(0, 1, protocol.AppendPayload(nil, nil)), f.close()); err != nil {
		t.Fatal(err)
	}
	failed := f.putAside() // a closed file cannot be synced
	if left, _ := filepath.Glob(path + "*"); failed == nil || !slices.Equal(left, []string{path, path + positionSuffix}) {
		t.Errorf("%v; the files are %v", failed, left)
	}
}

func TestAFileOfAnEarlierReleaseIsContinued(t *testing.T) {
	for _, release := range []string{"50ec0114", "322d37d8", "df174300", "ca40d62a", "44c0b353"} {
		r := &rotating{t: t, path: filepath.Join(compat.Unpack(t, release), "output", "values")}
		var saved position
		r.must(json.Unmarshal([]byte(r.read(positionSuffix)), &saved))
		before := r.read("")
		f, err := OpenFile(r.path, ContinueIfGone, storeNamed(saved.Store), hclog.NewNullLogger())
		r.must(err)
		next, _ := f.Next()
		r.must(errors.Join(f.Write(next, 1, blockOf(21, 22)), f.Close()))
		if got := r.read(""); next != 20 || got != before+"21\n" {
			t.Errorf("%s: continued at index %d: %q", release, next, got)
		}
	}
}
