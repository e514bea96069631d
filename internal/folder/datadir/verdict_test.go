package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/protocol"
	"paxos/vfs"
)

func TestEachMarkHasItsVerdict(t *testing.T) {
	const store protocol.StoreID = 0xab
	const identity = "paxos store\nid 1\nstore ab\ncrc32c 0\n"
	type files = map[string]string
	for _, c := range []struct {
		files        files
		own, another State // for that store, and for a later one
	}{
		{files{"identity.new": identity}, Unmarked, Unmarked},
		{files{"repair/plan": ""}, Unmarked, Unmarked},
		{files{"repair/store/identity": ""}, Unmarked, Unmarked},
		{files{"repair/plan": "", "repair/store/identity": "", "diverged": identity}, Repairing, Repairing},
		{files{"rebuilds/moving/log": ""}, HalfMoved, HalfMoved},
		{files{"diverged": identity, "outdated": identity}, Diverged, Unmarked},
		{files{"outdated": identity, "rebuilds/damaged-" + store.String(): ""}, Outdated, Unmarked},
		{files{"outdated": ""}, Outdated, Outdated},
		{files{"diverged": "garbled"}, Diverged, Diverged},
		{files{"displaced": store.String()}, Displaced, Unmarked},
		{files{"rebuilds/mismatched-" + store.String(): ""}, Mismatched, Unmarked},
		{files{"rebuilds/damaged-" + store.String(): ""}, Failed, Unmarked},
		{files{"moved": `{"store":171,"address":"a:1"}`}, Unmarked, Unmarked},
		{files{"moved": "garbled"}, Unreadable, Unreadable},
	} {
		dir := t.TempDir()
		for name, text := range c.files {
			path := filepath.Join(dir, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
				t.Fatal(err)
			}
		}
		own := Judge(vfs.OS{}, dir, store)
		another := Judge(vfs.OS{}, dir, store>>4)
		if own.State != c.own || another.State != c.another || HasStore(dir) || c.own != Unmarked && !strings.Contains(own.Err.Error(), own.Path) {
			t.Errorf("%q: %v, and for another store %v", c.files, own, another)
		}
	}
}

func TestAPlanThatCannotBeReadMayBeAnInterruptedRepair(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink(Repair, filepath.Join(dir, Repair)); err != nil {
		t.Fatal(err)
	}
	if verdict := Judge(vfs.OS{}, dir, 0); !verdict.Interrupted() {
		t.Error(verdict)
	}
}
