package recovery

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

// Each frame of a segment shows whether it is intact. Damage to a segment's header or
// end must not take any votes from a new cluster. A server refuses all of these stores.
func TestVotesBehindADamagedHeaderOrBeforeACutEndCount(t *testing.T) {
	for what, spoil := range map[string]func(file []byte) []byte{
		"a byte of the header": func(file []byte) []byte { file[3] ^= 'X'; return file },
		"the log's ID":         func(file []byte) []byte { file[25] ^= 1; return file },
		"the header":           func(file []byte) []byte { clear(file[:64]); return file },
		"the end":              func(file []byte) []byte { return file[:len(file)-1000] },
	} {
		t.Run(what, func(t *testing.T) {
			dir := t.TempDir()
			makeStore(t, dir, 2, 12, vote(3, 13), vote(3, 14), vote(3, 15))
			path := wal.SegmentPath(dir+"/"+datadir.Log, 1)
			file, err := os.ReadFile(path)
			must(t, err)
			must(t, os.WriteFile(path, spoil(file), 0o644))
			if _, _, err := open(dir, identity(2), false); err == nil {
				t.Fatal("a server accepts the damaged store")
			}
			mustTellOfVotes(t, dir, 3)
			p, where := found(t, true, dir)
			mustBegin(t, where, 15)
			mustHave(t, where, 1400)
			if text := p.text(); !strings.Contains(text, "0000000000000001.wal at offset 0") {
				t.Errorf("the plan does not name the damage:\n%s", text)
			}
		})
	}
}

// mustTellOfVotes checks the votes that a plan to cut the log finds after the damage.
func mustTellOfVotes(t *testing.T, dir string, votes int) {
	t.Helper()
	s, err := OpenStopped(dir)
	must(t, err)
	defer s.Close()
	l, err := s.Log(nil)
	must(t, err)
	if want := protocol.Instance(12 + votes); l.Behind.Votes != votes || l.Behind.Last != want || l.Before.Votes != 0 {
		t.Errorf("before the damage %+v, after it %+v; want %d votes after it, up to instance %s", l.Before, l.Behind, votes, want)
	}
}

// Damage before the checkpoint's position does not affect a server, but must be reported.
func TestDamageThatACheckpointPassedIsReported(t *testing.T) {
	dir := t.TempDir()
	makeStore(t, dir, 2, 12, vote(3, 13))
	path := wal.SegmentPath(dir+"/"+datadir.Log, 1)
	file, err := os.ReadFile(path)
	must(t, err)
	file[64+9] ^= 1
	must(t, os.WriteFile(path, file, 0o644))
	f := take(t, dir)
	d, err := Examine(f)
	must(t, err)
	p := d.Begin()
	must(t, errors.Join(d.Store.Close(), f.Close()))
	if text := p.text(); !p.Idle || !strings.Contains(text, "0000000000000001.wal at offset 64") || !strings.Contains(text, "the log after the checkpoint is intact") {
		t.Errorf("%s", text)
	}
	s, _, err := open(dir, identity(2), false)
	must(t, err)
	must(t, s.Close(nil))
}

// A missing log is damage like any other. What the checkpoint has is complete.
func TestAStoreWithoutItsLogIsTakenAsOneWithADamagedLog(t *testing.T) {
	for what, spoil := range map[string]func(log string) error{
		"the log is missing": func(log string) error { return os.RemoveAll(log) },
		"not a folder":       func(log string) error { return errors.Join(os.RemoveAll(log), os.WriteFile(log, nil, 0o644)) },
	} {
		t.Run(what, func(t *testing.T) {
			dir := t.TempDir()
			makeStore(t, dir, 2, 12, vote(3, 13))
			must(t, spoil(filepath.Join(dir, datadir.Log)))
			s, err := OpenStopped(dir)
			must(t, err)
			if above, damage, err := s.Above(); above != 0 || damage == nil || err != nil {
				t.Errorf("%d votes above, damage %v: %v", above, damage, err)
			}
			must(t, s.Close())
			d, err := Examine(take(t, dir))
			must(t, err)
			p := d.Begin()
			must(t, errors.Join(d.Store.Close(), d.Folder.Close()))
			if text := p.text(); p.Idle || !strings.Contains(text, what) {
				t.Errorf("the cut: %s", text)
			}
			p, where := found(t, true, dir)
			mustHave(t, where, 1100)
			if text := p.text(); !strings.Contains(text, what) || !strings.Contains(text, "the votes of server 2") {
				t.Errorf("the new cluster: %s", text)
			}
		})
	}
}

// The header of the segment with the checkpoint's position
// is before that position, but every start reads it.
func TestTheHeaderThatEveryStartReadsIsNotPassed(t *testing.T) {
	dir := t.TempDir()
	makeStore(t, dir, 2, 12, vote(3, 13))
	path := wal.SegmentPath(dir+"/"+datadir.Log, 1)
	file, err := os.ReadFile(path)
	must(t, err)
	file[3] ^= 'X'
	must(t, os.WriteFile(path, file, 0o644))
	d, err := Examine(take(t, dir))
	must(t, err)
	p := d.Begin()
	must(t, errors.Join(d.Store.Close(), d.Folder.Close()))
	if text := p.text(); p.Idle || strings.Count(text, "0000000000000001.wal at offset 0") != 1 || strings.Contains(text, "no longer needed") {
		t.Errorf("%s", text)
	}
}

// Chunks of the list may be in the log before the checkpoint's
// position. Cutting the log would not repair them.
func TestDamageOfAChunkThatTheLogHasIsNotPassed(t *testing.T) {
	dir := t.TempDir()
	s, _, err := open(dir, identity(2), true)
	must(t, err)
	state := newList()
	var b storage.Batch
	for i := protocol.Instance(1); i <= 12; i++ {
		v := vote(1, i)
		b.Add(&protocol.Voted{Vote: v})
		state.Apply(i, v.Value, &protocol.Effects{})
	}
	must(t, s.Commit(&b))
	closed := state.TakeEntries()[0]
	in := s.DB.Find(closed.Entries)
	in.Before, in.After = closed.Frame()
	must(t, s.DB.Checkpoint(storage.Checkpoint{
		Covers: s.Covered(), Promised: ballot(1), Applied: 12, Head: state.AppendHead(nil), ChunkCount: 1,
		Chunks: []storage.Chunk{{Number: closed.Number, InLog: in}},
	}))
	must(t, s.Close(nil))
	examine := func() error {
		f := take(t, dir)
		defer f.Close()
		d, err := Examine(f)
		if err == nil {
			must(t, d.Store.Close())
		}
		return err
	}
	must(t, examine())
	path := wal.SegmentPath(filepath.Join(dir, datadir.Log), 1)
	file, err := os.ReadFile(path)
	must(t, err)
	file[1000] ^= 1
	must(t, os.WriteFile(path, file, 0o644))
	if err := examine(); !errors.Is(err, storage.ErrCorrupt) || !strings.Contains(err.Error(), path) {
		t.Errorf("a log with damage in a chunk: %v", err)
	}
}
