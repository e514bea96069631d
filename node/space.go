package node

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"paxos/internal/folder/rebuilds"
	"paxos/internal/sys/platform"
	"paxos/protocol"
	"paxos/vfs"
)

// space monitors the free space on the disk. The server stops storing values
// while there is still enough for votes, checkpoints and recovery.
type space struct {
	dir       string
	reserve   int64 // bytes; 0: not monitored
	percent   int64 // upper limit of reserve, in percent of the volume, but see rebuilds.LeastReserve; 0: none
	free      func(dir string) (int64, error)
	size      func(dir string) (int64, error) // of the volume
	available int64                           // free space at the last check; -1: unknown
	low       bool
	onCheck   func(enough bool) // may be nil
	at        protocol.Time     // time of the next check
}

// spaceEvery is the interval between two checks, with the full reserve.
const spaceEvery = time.Second

// minSpaceEvery is the shortest interval between two checks.
const minSpaceEvery = 10 * time.Millisecond

// freeBytes returns how many bytes an unprivileged process can still write to dir's file system.
func freeBytes(dir string) (int64, error) {
	volume, err := platform.Of(dir).StatVolume(dir)
	if err != nil {
		return 0, fmt.Errorf("free space of %s: %w", dir, err)
	}
	return volume.Free, nil
}

// volumeBytes returns the size of dir's file system.
func volumeBytes(dir string) (int64, error) {
	volume, err := platform.Of(dir).StatVolume(dir)
	if err != nil {
		return 0, fmt.Errorf("size of the volume of %s: %w", dir, err)
	}
	return volume.Size, nil
}

// logSize returns LogBytes, or the default for the volume. 0 is the default of package storage.
func (o *Options) logSize() int64 {
	if _, onDisk := o.FS.(vfs.OS); o.LogBytes != 0 || o.FS != nil && !onDisk {
		return o.LogBytes
	}
	return logBytesFor(o.DataDir, volumeBytes)
}

// logBytesFor returns the size of the log on the volume of dir, or 0 if the usual one fits or the
// volume is unknown. With its spare files, the log takes a quarter of a small volume.
func logBytesFor(dir string, size func(dir string) (int64, error)) int64 {
	volume, err := size(dir)
	for errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) { // the first start creates the folder
		dir = filepath.Dir(dir)
		volume, err = size(dir)
	}
	if err != nil || volume >= smallVolume {
		return 0
	}
	return volume / 6
}

// smallVolume is the size, in bytes, of which the usual log of 1 GiB is a sixth.
const smallVolume = 6 << 30

// reserved returns how many bytes must stay free.
func (s *space) reserved() int64 {
	if s.percent == 0 {
		return s.reserve
	}
	size, err := s.size(s.dir)
	if err != nil {
		return s.reserve
	}
	return rebuilds.Reserve{Bytes: s.reserve, Percent: s.percent}.Of(size)
}

// check checks the free space, and reports whether it has become low or
// sufficient. An error changes nothing.
func (s *space) check(now protocol.Time) (changed bool) {
	if s.reserve == 0 || now < s.at {
		return false
	}
	s.at = now.Add(spaceEvery)
	free, err := s.free(s.dir)
	if err != nil {
		return false
	}
	s.available = free
	kept := s.reserved()
	// The reserve must last until the next check, so a smaller one is checked more often.
	if kept < s.reserve {
		s.at = now.Add(max(time.Duration(float64(spaceEvery)*float64(kept)/float64(s.reserve)), minSpaceEvery))
	}
	enough := free >= rebuilds.Enough(kept)
	if s.onCheck != nil {
		s.onCheck(enough)
	}
	low := free < kept || s.low && !enough
	changed = low != s.low
	s.low = low
	return changed
}
