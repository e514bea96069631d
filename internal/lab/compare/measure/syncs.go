package measure

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"unsafe"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"paxos/internal/lab/local/process"
)

// calls are the system calls that sync.
var calls = []string{"fsync", "fdatasync", "sync_file_range", "msync", "sync", "syncfs"}

const tracepoints = "/sys/kernel/tracing/events/syscalls"

// Syncs counts the system calls of processes that sync.
type Syncs struct {
	counters []int // one per system call and thread
}

// CountSyncs starts to count, preferably while the processes are idle: it may miss a
// thread that is being started at the same time. Threads that start later are counted.
func CountSyncs(all []*process.Process) (*Syncs, error) {
	s := &Syncs{}
	for _, call := range calls {
		id, err := tracepoint(call)
		if err != nil {
			return nil, errors.Join(err, s.Close())
		}
		for _, p := range all {
			if err := s.open(id, p); err != nil {
				return nil, errors.Join(err, s.Close())
			}
		}
	}
	return s, nil
}

// tracepoint returns the kernel's ID for the entry of a system call.
func tracepoint(call string) (uint64, error) {
	text, err := os.ReadFile(filepath.Join(tracepoints, "sys_enter_"+call, "id"))
	if err != nil {
		return 0, fmt.Errorf("find the tracepoint of %s (it needs root, and tracefs mounted): %w", call, err)
	}
	return strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
}

// open counts one system call of all threads of a process. Threads that end meanwhile are skipped.
func (s *Syncs) open(id uint64, p *process.Process) error {
	threads, err := procfs.AllThreads(p.Pid())
	if err != nil {
		return fmt.Errorf("list the threads of %s: %w", p, err)
	}
	for _, t := range threads {
		attr := unix.PerfEventAttr{Type: unix.PERF_TYPE_TRACEPOINT, Config: id, Bits: unix.PerfBitInherit}
		attr.Size = uint32(unsafe.Sizeof(attr))
		fd, err := unix.PerfEventOpen(&attr, t.PID, -1, -1, unix.PERF_FLAG_FD_CLOEXEC)
		if errors.Is(err, unix.ESRCH) {
			continue
		}
		if err != nil {
			return fmt.Errorf("count the fsyncs of %s: %w", p, err)
		}
		s.counters = append(s.counters, fd)
	}
	return nil
}

// Count returns the number of calls so far.
func (s *Syncs) Count() (total uint64, err error) {
	var value [8]byte
	for _, fd := range s.counters {
		if n, err := unix.Read(fd, value[:]); err != nil || n != len(value) {
			return 0, fmt.Errorf("read a count of fsyncs: %d bytes, %w", n, err)
		}
		total += binary.NativeEndian.Uint64(value[:])
	}
	return total, nil
}

// Close stops counting.
func (s *Syncs) Close() error {
	var errs []error
	for _, fd := range s.counters {
		errs = append(errs, unix.Close(fd))
	}
	s.counters = nil
	return errors.Join(errs...)
}

// CannotCount reports whether an error of CountSyncs
// means that this machine does not allow counting.
func CannotCount(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, unix.ENOSYS)
}

// Written returns the number of bytes that the disk of a directory has written since the
// system started, for all processes. It returns 0 if no disk is known, as for tmpfs.
//
// The kernel's count per process (write_bytes in /proc/PID/io) is not suitable: it
// counts an entire large folio of the page cache whenever a part of it is written.
func Written(dir string) (int64, error) {
	var st unix.Stat_t
	if err := unix.Stat(dir, &st); err != nil {
		return 0, fmt.Errorf("find the disk of %s: %w", dir, err)
	}
	stat, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(st.Dev), unix.Minor(st.Dev)))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read what the disk of %s has written: %w", dir, err)
	}
	const sectorsWritten, sector = 6, 512
	fields := strings.Fields(string(stat))
	if len(fields) <= sectorsWritten {
		return 0, fmt.Errorf("read what the disk of %s has written: %d fields", dir, len(fields))
	}
	n, err := strconv.ParseInt(fields[sectorsWritten], 10, 64)
	return n * sector, err
}
