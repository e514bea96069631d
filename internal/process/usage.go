package process

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"paxos/internal/system"
)

// clockTick is the unit of CPU time in /proc, which Linux always reports at 100 Hz.
const clockTick = 10 * time.Millisecond

// Usage is the resource usage of a running process.
type Usage struct {
	CPU     time.Duration // user and system time since the start
	PeakRSS int64         // bytes, including mapped file pages
	RSS     int64         // current bytes, including mapped file pages
	RSSAnon int64         // current bytes of anonymous memory
}

// Usage returns the current resource usage. It fails if the process has ended.
func (p *Process) Usage() (Usage, error) {
	var u Usage
	if runtime.GOOS != "linux" {
		return u, fmt.Errorf("read what %s uses: it needs Linux, for /proc", p)
	}
	stat, statErr := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Pid()))
	status, statusErr := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Pid()))
	cpu, cpuErr := cpuTime(stat)
	if err := cmp.Or(statErr, statusErr, cpuErr); err != nil {
		return u, fmt.Errorf("read what %s uses: %w", p, err)
	}
	u.CPU = cpu
	u.PeakRSS, u.RSS, u.RSSAnon = statusBytes(status, "VmHWM:"), statusBytes(status, "VmRSS:"), statusBytes(status, "RssAnon:")
	return u, nil
}

// cpuTime adds fields 14 and 15 of /proc/PID/stat, utime and stime.
// Field 2, the name, is in parentheses and may contain anything.
func cpuTime(stat []byte) (time.Duration, error) {
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	const utime = 14 - 3 // the fields after the name begin with field 3
	if len(fields) <= utime+1 {
		return 0, fmt.Errorf("/proc stat line of %d fields", len(fields))
	}
	var ticks int64
	for _, f := range fields[utime : utime+2] {
		n, err := strconv.ParseInt(string(f), 10, 64)
		if err != nil {
			return 0, fmt.Errorf("/proc stat line: %w", err)
		}
		ticks += n
	}
	return time.Duration(ticks) * clockTick, nil
}

// statusBytes returns a value in /proc/PID/status, or
// 0 if it is missing because the process is exiting.
func statusBytes(status []byte, key string) int64 {
	for line := range strings.Lines(string(status)) {
		fields := strings.Fields(line)
		if len(fields) == 3 && fields[0] == key && fields[2] == "kB" {
			kib, _ := strconv.ParseInt(fields[1], 10, 64)
			return kib << 10
		}
	}
	return 0
}

// DiskBytes returns the disk usage of the files in a directory, in bytes.
func DiskBytes(dir string) (int64, error) {
	var total int64
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		total += system.DiskBytes(info)
		return nil
	})
	if err != nil {
		return 0, fmt.Errorf("add up the sizes of files: %w", err)
	}
	return total, nil
}
