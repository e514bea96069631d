package wal

import (
	"cmp"

	"paxos/vfs"
)

// Check reads and validates a log with the code of Open, but changes nothing and takes no lock.
// It returns what Open would find, or the damage that Open would report. Only FS, Dir, LogID,
// KeepFrom, Durable and OnGap of Options are used; a LogID of 0 accepts any log. Unlike Open, it fails if the folder
// is missing, leaves Report.Cut at 0, and accepts a log that awaits its journal; see CheckUnlinked.
//
// If another process is writing to the log, data after the durable end known to that
// process may appear torn or damaged.
func Check(o Options, from Position, replay Replay) (Report, error) {
	o.FS = cmp.Or(o.FS, vfs.FS(vfs.OS{}))
	end, err := readEnd(o.FS, o.Dir) // first: a running process only raises it after the batches are written
	if err != nil {
		return Report{}, err
	}
	f, err := readFolder(o.FS, o.Dir)
	if err != nil {
		return Report{}, err
	}
	_, _, needed, err := f.splitAt(o.Dir, from, 0)
	if err != nil {
		return Report{}, err
	}
	if o.LogID == 0 && len(needed) > 0 {
		o.LogID = readLogID(o, needed[0])
	}
	rc := &recovery{log: &Log{fs: o.FS, dir: o.Dir, logID: o.LogID}, openFile: o.FS.OpenRead, replay: replay, durable: o.Durable, onGap: o.OnGap, recorded: end.of(o.LogID), seq: 1}
	err = rc.run(needed, from)
	_, _, _, missing := f.splitAt(o.Dir, from, o.KeepFrom) // last, because the records after from are readable all the same
	return rc.report, cmp.Or(err, closeSegments(rc.open), missing)
}

// readLogID returns the log ID in the header of a segment, or 0 if the header is not valid.
func readLogID(o Options, e entry) uint64 {
	s, err := openSegment(o.FS, filePath(o.Dir, e.id, kindSegment), e.id, 0, o.FS.OpenRead)
	if err != nil {
		return 0 // recovery.run reports the error
	}
	_ = s.file.Close() // nothing was written
	return s.logID
}

// File describes a file in a log's folder.
type File struct {
	Path    string
	Segment uint64 // for a spare file, the number it had as a segment
	Bytes   int64
	Spare   bool // not part of the log: kept for reuse, or not completed
}

// Files lists the files of the log in dir: the segments in ascending order, then the spare files.
func Files(fsys vfs.FS, dir string) ([]File, error) {
	f, err := readFolder(fsys, dir)
	if err != nil {
		return nil, err
	}
	var all []File
	for _, kind := range []string{kindSegment, kindSpare, kindNew} {
		for _, e := range f[kind] {
			all = append(all, File{filePath(dir, e.id, kind), e.id, e.size, kind != kindSegment})
		}
	}
	return all, nil
}

// SegmentPath returns the path of a segment of the log in dir.
func SegmentPath(dir string, segment uint64) string { return filePath(dir, segment, kindSegment) }
