package inspect

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/internal/folder/pages"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// Summary counts what Verify has read and found.
type Summary struct {
	Damaged int   `json:"damaged"` // findings that are not notes
	Notes   int   `json:"notes"`
	Bytes   int64 `json:"bytes"` // read: database pages in use and log segments, each once

	DatabasePages uint64 `json:"database_pages"` // in use, including the free list
	FreePages     uint64 `json:"free_pages"`
	Transaction   uint64 `json:"transaction"` // of the database
	Chunks        uint64 `json:"chunks"`
	Entries       uint64 `json:"entries"` // in them
	Votes         uint64 `json:"votes"`   // intact ones in the checkpoint
	Pieces        uint64 `json:"pieces"`  // of images

	Segments   uint64 `json:"segments"`
	LogRecords uint64 `json:"log_records"` // in all segments
	LogBatches uint64 `json:"log_batches"`
	InUse      bool   `json:"in_use"` // by a running process: Clean and Torn are unknown
	Clean      bool   `json:"clean"`  // the log was closed cleanly
	Torn       bool   `json:"torn"`   // the log ends with an incomplete batch, which the next start cuts
}

// maxFindings is the maximum number of reported findings. A file of garbage has millions.
const maxFindings = 10_000

// verifier is one run of Verify.
type verifier struct {
	*Folder
	ctx  context.Context
	sum  Summary
	emit func(Finding)
	seen map[Finding]bool // by cause
}

// Verify checks everything in the folder: the identity; every page, key and value
// of the database; every chunk of the list; the votes and the head against the
// counts in the state record; every frame of the log. It calls report for damage
// and for notes. It needs one view for all of that, and starts again if the view ends.
// The error is that of ctx, or Err; a bad block is a finding.
func (f *Folder) Verify(ctx context.Context, report func(Finding)) (Summary, error) {
	v := &verifier{Folder: f, ctx: ctx, emit: report, seen: map[Finding]bool{}}
	defer f.redirect(v.found)()
	f.state = nil // reading it reports findings
	err := f.readWithState(v.all)
	return v.sum, cmp.Or(f.Err(), err)
}

// all makes one pass and reports to the folder's report.
func (v *verifier) all(s *State) error {
	v.sum = Summary{Damaged: v.sum.Damaged, Notes: v.sum.Notes} // the findings of an earlier pass were real
	v.log(s)
	v.list(s)
	err := v.database(s)
	v.leftovers()
	return err
}

// found reports one finding for each cause.
func (v *verifier) found(x Finding) {
	cause := v.cause(x)
	asDamage := cause
	asDamage.Note = false // a place that is damaged is not also harmless
	if v.seen[cause] || v.seen[asDamage] || len(v.seen) >= maxFindings || v.ctx.Err() != nil || !v.counts(x) {
		return
	}
	v.seen[cause] = true
	if cause.File != x.File {
		x = Finding{File: cause.File, Offset: -1, Detail: "the list needs this segment; the first loss: " + x.Detail}
	}
	if x.Note {
		v.sum.Notes++
	} else {
		v.sum.Damaged++
	}
	v.emit(x)
}

// cause returns what all findings about one damage have in common.
func (v *verifier) cause(x Finding) Finding {
	whole := Finding{File: x.File}
	switch {
	case x.kind == kindCut, v.seen[whole]: // the rest of a cut file follows from that
		return whole
	case x.kind == kindLog: // the replay and the scan describe a place in different words
		return Finding{File: x.File, Offset: max(x.Offset, 0), Note: x.Note}
	case x.kind == kindReference: // a segment that is cut or missing takes along every value that refers to it
		if segment := (Finding{File: x.segment}); isMissing(x.segment) || v.seen[segment] || v.seen[Finding{File: x.segment, Note: true}] {
			return segment
		}
	}
	return x
}

// log reads every frame of the log, including those before the checkpoint's
// position. Problems that affect recovery are reported by readState.
func (v *verifier) log(s *State) {
	files, err := wal.Files(vfs.OS{}, v.logDir())
	if err != nil {
		v.reportLog(err)
		return
	}
	for _, file := range files {
		if !file.Spare {
			v.sum.Segments++
			v.sum.Bytes += file.Bytes
		}
	}
	firstNeeded := v.firstNeeded(s)
	err = v.Log(wal.Position{}, func(e *LogEntry) error {
		switch e.Kind {
		case wal.KindRecord:
			v.sum.LogRecords++
		case wal.KindCommit:
			v.sum.LogBatches++
		}
		undecodable := (e.Kind == wal.KindRecord || e.Kind == wal.KindTorn) && e.Detail != ""
		if e.Gap { // name the file that the replay names
			e.At.Segment--
			e.File = wal.SegmentPath(v.logDir(), e.At.Segment)
			e.Detail = "the segment is missing"
		}
		if undecodable || e.Kind == wal.KindDamaged {
			x := logFinding(e.File, e.At.Offset, e.Detail)
			refused := e.Gap && e.At.Segment >= firstNeeded             // even if nothing refers to this segment
			if x.Note = e.At.Less(s.Saved.Covers) && !refused; x.Note { // it stays after a repair, until its segment is dropped
				x.Detail += "; before the checkpoint, so it matters only if a chunk or the head is reported, too"
			}
			v.report(x)
		}
		return v.ctx.Err()
	})
	if err != nil && v.ctx.Err() == nil {
		v.reportLog(err)
	}
}

// firstNeeded returns the segment from which on a start needs every one.
func (v *verifier) firstNeeded(s *State) uint64 {
	if !s.HasSaved {
		return 0
	}
	defer v.redirect(func(Finding) {})() // the check of the database reports its damage
	first, _ := s.Saved.FirstNeeded(&pinnedTx{folder: v.Folder})
	return first
}

// list compares the list's head with the state record.
func (v *verifier) list(s *State) {
	v.sum.InUse, v.sum.Clean, v.sum.Torn = v.first.inUse(), s.Restored.Log.Clean, s.Restored.Log.Torn
	if s.List == nil || !s.HasSaved {
		return
	}
	if got := s.List.Applied(); got != s.Saved.Applied {
		v.reportDatabase(-1, "the list's head is for instance %s, the checkpoint for %s", got, s.Saved.Applied)
	}
	want := s.List.Length() / protocol.ChunkEntries
	if s.SessionsOnly {
		want = 0
	}
	if s.Saved.ChunkCount != want {
		v.reportDatabase(-1, "the list of %d entries needs %d chunks, the checkpoint has %d", s.List.Length(), want, s.Saved.ChunkCount)
	}
}

// database walks all trees of the database and accounts for every page.
func (v *verifier) database(s *State) error {
	if !v.first.hasMeta {
		return v.ctx.Err()
	}
	w := v.walk()
	found := map[string]bool{}
	err := w.Each(w.Root(), nil, func(e *pages.Element) error {
		found[string(e.Key)] = true
		return v.bucketOf(w, e, s)
	})
	if err != nil {
		return err
	}
	w.Rest()
	if !found[string(format.BucketImages)] && (s.Images.Newest.Pieces > 0 || s.Images.Before.Pieces > 0) { // an empty snapshot has no pieces
		v.reportDatabase(s.at.images, "images are listed, but all of their pieces are missing")
	}
	if !found[string(format.BucketChunks)] && s.Saved.ChunkCount > s.Images.Kept {
		v.reportDatabase(s.at.state, "the head of the list needs %d chunks, but all are missing", s.Saved.ChunkCount)
	}
	if !found[string(format.BucketMeta)] {
		v.reportDatabase(-1, "the bucket meta is missing")
	}
	v.sum.Transaction = v.first.meta.Transaction
	v.sum.FreePages = w.Stats.Free
	v.sum.DatabasePages = w.Stats.Branches + w.Stats.Leaves + w.Stats.Freelist + 2
	v.sum.Bytes += int64(v.sum.DatabasePages) * pages.PageBytes
	return nil
}

// bucketOf checks a bucket.
func (v *verifier) bucketOf(w *pages.Walk, e *pages.Element, s *State) error {
	name := string(e.Key)
	if !e.Bucket {
		v.reportValue(e, "unexpected key %q: only buckets are allowed here", e.Key)
		return nil
	}
	tree, ok := v.tree(e)
	if !ok {
		return nil
	}
	if tree.Sequence != 0 {
		v.reportValue(e, "bucket %q has sequence %d, expected 0", name, tree.Sequence)
	}
	switch name {
	case string(format.BucketChunks):
		return v.chunks(w, tree, s)
	case string(format.BucketImages):
		return v.pieces(w, tree, s)
	case string(format.BucketMeta), string(format.BucketVotes), string(format.BucketSections):
		// The meaning of the first two was checked when the state was read. An index need not fit its chunk.
		return v.valuesIn(w, tree, kv.Bucket(name), nil, func(*pages.Element, []byte) error {
			if name == string(format.BucketVotes) {
				v.sum.Votes++
			}
			return v.ctx.Err()
		})
	case string(format.BucketInLog):
		return v.inLog(w, tree)
	}
	v.reportValue(e, "unknown bucket %q", name)
	return nil
}

// inLog checks that the log segments that chunks refer to exist.
func (v *verifier) inLog(w *pages.Walk, tree pages.Tree) error {
	missing := map[uint64]bool{}
	return v.valuesIn(w, tree, format.BucketInLog, nil, func(e *pages.Element, value []byte) error {
		segment, _ := binary.Uvarint(value)
		path := wal.SegmentPath(v.logDir(), segment)
		if _, err := os.Stat(path); err != nil && !missing[segment] {
			missing[segment] = true
			v.report(logFinding(path, -1, fmt.Sprintf("chunk %x of the list is stored in it: %v", e.Key, err)))
		}
		return v.ctx.Err()
	})
}

// pieces checks the pieces of images against the record that names them.
func (v *verifier) pieces(w *pages.Walk, tree pages.Tree, s *State) error {
	var count pieceCount
	var raw []byte
	err := v.valuesIn(w, tree, format.BucketImages, nil, func(e *pages.Element, piece []byte) error {
		if format.IsDigestsKey(e.Key) {
			return v.ctx.Err()
		}
		err := count.add(e.Key, piece)
		if err == nil {
			raw, err = list.DecodePiece(raw[:0], piece)
		}
		if err != nil {
			v.reportValue(e, "piece %x of an image: %v", e.Key, err)
		}
		v.sum.Pieces++
		return v.ctx.Err()
	})
	if wrong := count.check(s.Images); err == nil && wrong != nil {
		v.reportDatabase(s.at.images, "%v", wrong)
	}
	return err
}

func (f *Folder) judge() datadir.Verdict {
	return datadir.Judge(regularFiles{}, f.dir, f.first.identity.Store)
}

// latestVerdict includes a mark that the node has set since the view, but not a repair that has begun since.
func (f *Folder) latestVerdict() datadir.Verdict {
	if verdict := f.judge(); !verdict.Interrupted() {
		return verdict
	}
	return f.first.verdict
}

// marks returns the verdict on the folder, and the other signs that its store may lack votes.
func (f *Folder) marks() (found []Finding) {
	if verdict := f.latestVerdict(); verdict.Err != nil {
		f.outage.note(verdict.Err)
		detail := datadir.ReaderOf(f.first.identity.Role, f.hasImage()).Text(verdict.Err.Error())
		found = append(found, Finding{File: verdict.Path, Offset: -1, Note: verdict.Fit(), Detail: detail})
	}
	return append(found, f.lostVotes()...)
}

// lostVotes returns the signs that an intact log may lack votes.
func (f *Folder) lostVotes() (found []Finding) {
	if !f.first.inUse() && errors.Is(wal.CheckUnlinked(vfs.OS{}, f.logDir()), wal.ErrLinked) {
		found = append(found, Finding{File: f.logDir(), Offset: -1, Note: true,
			Detail: "its end may be missing or look damaged until the host has replayed its journal: start the host once"})
	}
	if f.State().Saved.Recovering {
		found = append(found, Finding{File: f.logDir(), Offset: -1, Note: true,
			Detail: "it was damaged, and votes may be missing; the process recovers once the other voters have elected a leader"})
	}
	return found
}

// leftovers reports the verdict on the folder, and notes files that do not belong to the store.
func (v *verifier) leftovers() {
	for _, x := range v.marks() {
		v.report(x)
	}
	v.noteUnknownFiles(v.dir, func(name string) bool {
		kind := datadir.KindOf(name)
		return kind != datadir.Unknown && kind != datadir.Kept && kind != datadir.Unfinished
	})
	v.noteUnknownFiles(v.logDir(), func(name string) bool {
		ext := filepath.Ext(name)
		return name == datadir.Lock || name == wal.EndName || name == wal.NoteName || ext == ".wal" || ext == ".spare"
	})
}

func (v *verifier) noteUnknownFiles(dir string, known func(string) bool) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return // a missing folder was already reported
	}
	for _, e := range entries {
		if known(e.Name()) {
			continue
		}
		what := "not part of the store"
		switch {
		case datadir.KindOf(e.Name()) == datadir.Kept:
			what = "set aside by a repair"
		case strings.HasSuffix(e.Name(), datadir.UnfinishedSuffix):
			if v.first.inUse() {
				continue // the process may be writing it
			}
			what = "incomplete when the process ended; it is not used"
		}
		v.report(Finding{File: filepath.Join(dir, e.Name()), Offset: -1, Detail: what, Note: true})
	}
}
