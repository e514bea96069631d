package node

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/system"
	"paxos/vfs"
)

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

// onDisk reports whether the store is in the file system of the operating system.
func (o *Options) onDisk() bool {
	_, isOS := o.FS.(vfs.OS)
	return isOS || o.FS == nil
}

// warnIfLogIsElsewhere logs a warning if the folder of the log is a link to another volume, or a mount point.
// Free space is measured only in the data folder, and a rebuild needs a plain folder; see rebuilds.CheckMovable.
func (o *Options) warnIfLogIsElsewhere() {
	if !o.onDisk() {
		return
	}
	logDir := filepath.Join(o.DataDir, datadir.Log)
	folder, folderErr := os.Stat(o.DataDir)
	log, logErr := os.Stat(logDir)
	if folderErr != nil || logErr != nil || system.SameVolume(folder, log) {
		return
	}
	o.Log.Warn("the log is on another volume than the data folder; the reserve does not cover it, and a rebuild is refused", "dir", logDir,
		"remedy", "stop the process, and replace this link or mount point with a plain folder that has the same files")
}

// MinLogBytes is the lowest Options.LogBytes that users may set. It is eight of the usual
// segments, which hold the longest incomplete chunk; every checkpoint would otherwise copy that chunk.
const MinLogBytes = 8 * segmentBytes

// logSize returns LogBytes, or the default for the volume. 0 is the default of package storage.
func (o *Options) logSize() int64 {
	if o.LogBytes != 0 || !o.onDisk() {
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

// optionalBytes returns how much optional work may write: the free space beyond what a trim
// needs, whatever the reserve is. There is no limit if the free space is unknown.
func (o *Options) optionalBytes() int64 {
	free, err := o.FreeBytes(o.DataDir)
	if err != nil {
		return math.MaxInt64
	}
	size, err := volumeBytes(o.DataDir)
	if err != nil {
		return free - rebuilds.TrimBytes
	}
	return free - rebuilds.LeastReserve(size)
}

// backlogEndsAt is the free space, in bytes, at which the log must have no backlog left.
// The move is optional work, so it must catch up well before only the space for a trim is free.
const backlogEndsAt = 2 * rebuilds.TrimBytes

// spareBytes returns the free space that a backlog may take, or 0 if that is unknown.
// ReservePercent does not apply: a small volume has no space for a backlog of uncompressed values.
func (o *Options) spareBytes() int64 {
	free, err := o.FreeBytes(o.DataDir)
	if err != nil {
		return 0
	}
	return max(free-max(o.ReserveBytes, backlogEndsAt), 0)
}
