package process

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"runtime"
	"time"

	"github.com/prometheus/procfs"

	"paxos/internal/sys/system"
)

// Usage is the resource usage of a running process.
type Usage struct {
	CPU     time.Duration // user and system time since the start
	PeakRSS int64         // bytes, including mapped file pages
	RSS     int64         // current bytes, including mapped file pages
	RSSAnon int64         // current bytes of anonymous memory
	Written int64         // bytes passed to write calls since the start; 0 if the kernel does not count them
}

// Usage returns the current resource usage. It fails if the process has ended.
func (p *Process) Usage() (Usage, error) {
	if runtime.GOOS != "linux" {
		return Usage{}, fmt.Errorf("read what %s uses: it needs Linux, for /proc", p)
	}
	proc, err := procfs.NewProc(p.Pid())
	if err != nil {
		return Usage{}, fmt.Errorf("read what %s uses: %w", p, err)
	}
	stat, statErr := proc.Stat()
	status, statusErr := proc.NewStatus() // its sizes are 0 while the process is exiting
	if err := cmp.Or(statErr, statusErr); err != nil {
		return Usage{}, fmt.Errorf("read what %s uses: %w", p, err)
	}
	io, _ := proc.IO()
	return Usage{
		CPU:     time.Duration(stat.CPUTime() * float64(time.Second)).Round(time.Millisecond),
		PeakRSS: int64(status.VmHWM), RSS: int64(status.VmRSS), RSSAnon: int64(status.RssAnon),
		Written: int64(io.WChar),
	}, nil
}

// DiskBytes returns the disk usage of the files in a directory, in bytes. A running process
// can rename a file while the sizes are added up, so they are added up again if one has
// vanished. If that happens each time, the result lacks the files that vanished last.
func DiskBytes(dir string) (total int64, err error) {
	const attempts = 100
	for range attempts {
		var vanished bool
		if total, vanished, err = addSizes(dir); err != nil {
			return 0, fmt.Errorf("add up the sizes of files: %w", err)
		}
		if !vanished {
			break
		}
	}
	return total, nil
}

// addSizes adds up the sizes once, and reports whether a listed file or folder has vanished.
func addSizes(dir string) (total int64, vanished bool, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			var info fs.FileInfo
			if info, err = d.Info(); err == nil {
				total += system.DiskBytes(info)
			}
		}
		if path != dir && errors.Is(err, fs.ErrNotExist) {
			vanished = true
			return nil
		}
		return err
	})
	return total, vanished, err
}
