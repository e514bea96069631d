package inspect

import (
	"os"
	"path/filepath"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/pages"
	"paxos/internal/sys/system"
	"paxos/wal"
)

// stamps show whether the files of a store have changed. The times of files are coarse, so the stamps
// include the two places that every commit rewrites: the meta pages, and the recorded end of the log.
type stamps struct {
	dir         string
	lastSegment string // its path

	identity   stamp
	checkpoint checkpointStamps
	log        logStamps
}

// stamp describes a file or folder. It is zero if there is none.
type stamp struct {
	inode    uint64
	size     int64
	modified int64 // nanoseconds since 1970
}

type checkpointStamps struct {
	database     stamp
	metaPages    string
	plan, moving stamp // a repair or a rebuild creates one of them before it moves any file
}

type logStamps struct {
	folder, lastSegment stamp
	end                 string
}

// takeStamps returns the stamps of the store in dir, and the numbers of its segments.
func takeStamps(dir string) (s stamps, segments []uint64) {
	s.dir = dir
	s.identity = s.of(datadir.Identity)
	s.checkpoint = s.ofCheckpoint()
	s.log = s.ofLog() // before the listing, so that it shows any segment that the listing misses
	if segments = listSegments(dir); len(segments) > 0 {
		s.lastSegment = wal.SegmentPath(filepath.Join(dir, datadir.Log), segments[len(segments)-1])
	}
	s.log.lastSegment = stampOf(s.lastSegment)
	return s, segments
}

// listSegments returns the numbers of the segments of the store in dir, ascending.
func listSegments(dir string) (segments []uint64) {
	files, _ := wal.Files(regularFiles{}, filepath.Join(dir, datadir.Log)) // reading the log reports an error
	for _, file := range files {
		if !file.Spare {
			segments = append(segments, file.Segment)
		}
	}
	return segments
}

func (s *stamps) identityChanged() bool { return s.of(datadir.Identity) != s.identity }

func (s *stamps) checkpointChanged() bool {
	return s.identityChanged() || s.ofCheckpoint() != s.checkpoint
}

func (s *stamps) logChanged() bool { return s.ofLog() != s.log }

func (s *stamps) ofCheckpoint() checkpointStamps {
	return checkpointStamps{
		database:  s.of(datadir.Database),
		metaPages: firstBytes(filepath.Join(s.dir, datadir.Database), 2*pages.PageBytes),
		plan:      s.of(datadir.Plan),
		moving:    s.of(datadir.Moving),
	}
}

func (s *stamps) ofLog() logStamps {
	return logStamps{folder: s.of(datadir.Log), lastSegment: stampOf(s.lastSegment), end: logEnd(s.dir)}
}

func (s *stamps) of(name string) stamp { return stampOf(filepath.Join(s.dir, name)) }

func stampOf(path string) stamp {
	info, err := os.Stat(path)
	if err != nil {
		return stamp{}
	}
	return stamp{inode: system.Inode(info), size: info.Size(), modified: info.ModTime().UnixNano()}
}

// logEnd returns the record of the log's end in dir, which changes with each commit.
func logEnd(dir string) string {
	const recordBytes = 64 // at most
	return firstBytes(filepath.Join(dir, datadir.Log, wal.EndName), recordBytes)
}

// firstBytes returns what can be read of the beginning of a file.
func firstBytes(path string, most int) string {
	file, err := openRegular(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	data := make([]byte, most)
	n, _ := file.ReadAt(data, 0) // other reads report an error
	return string(data[:n])
}
