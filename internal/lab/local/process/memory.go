package process

import (
	"errors"
	"fmt"
	"regexp"
	"runtime"
)

// ErrMemoryLimit is returned for a process that has ended because it reached Spec.MemoryLimit.
var ErrMemoryLimit = errors.New("out of memory")

// stackKiB is the size of a thread's stack under a memory limit. With cgo, each thread gets a stack
// of RLIMIT_STACK, usually 8 MiB, and all of it counts. Goroutines have their own stacks in the heap.
const stackKiB = 256

// leastMemoryMiB is what the Go runtime and library map at each start, although
// they hardly touch it. Far below that, the kernel ends a process without a message.
const leastMemoryMiB = 64

// CheckMemoryLimit returns an error unless limit is a valid Spec.MemoryLimit on this system.
func CheckMemoryLimit(limit uint64) error {
	switch {
	case limit == 0:
	case runtime.GOOS != "linux":
		return errors.New("only Linux enforces a memory limit; run without one")
	case limit <= leastMemoryMiB<<20:
		return fmt.Errorf("want more than %dMiB, which the Go runtime maps at each start", leastMemoryMiB)
	}
	return nil
}

// limitMemory returns a command that executes the one appended to it within Spec.MemoryLimit, or nil without
// a limit. Go cannot set a limit between fork and exec, and a later one would miss the start of the process.
func (s Spec) limitMemory() ([]string, error) {
	if s.MemoryLimit == 0 {
		return nil, nil
	}
	script := fmt.Sprintf(`ulimit -s %d && ulimit -d %d && exec "$@"`, stackKiB, s.MemoryLimit>>10)
	return []string{"/bin/sh", "-c", script, "sh"}, CheckMemoryLimit(s.MemoryLimit)
}

// allocationFailed matches what the Go runtime prints if it gets no memory for its heap, its own data, or a thread.
// The garbage collector does not check all its allocations, and then follows a nil pointer. In other code, that is a panic.
var allocationFailed = regexp.MustCompile(`(?m)^(fatal error|runtime).*(out of memory|cannot allocate|pthread_create failed)|^SIGSEGV.*\n.* addr=0x0$`)

// reachedMemoryLimit reports whether a process that has failed did so because of its limit.
func (p *Process) reachedMemoryLimit() bool {
	if p.MemoryLimit == 0 {
		return false
	}
	const stacksBytes = 16 << 20 // the stacks of all goroutines follow the message
	text, err := readEnd(p.Log, stacksBytes)
	return err == nil && allocationFailed.Match(text)
}
