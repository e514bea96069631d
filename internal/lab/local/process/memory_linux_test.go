package process

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const testLimit = 100 << 20

func TestAMemoryLimitHoldsFromTheStartAndLeavesTheArgumentsAlone(t *testing.T) {
	dir := t.TempDir()
	spec := shell(dir, `ulimit -H -d; ulimit -s; echo "$0" $$`)
	spec.Args = append(spec.Args, `two  "words" $HOME`)
	spec.Output = filepath.Join(dir, "output")
	spec.MemoryLimit = testLimit
	p := begin(t, newSet(t), spec)
	if err := p.Err(); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(spec.Output)
	if want := fmt.Sprintf("102400\n256\ntwo  \"words\" $HOME %d\n", p.Pid()); err != nil || string(got) != want {
		t.Errorf("the child printed %q, want %q; error %v", got, want, err)
	}
}

func TestOnlyAFailedAllocationUnderALimitIsReportedAsOutOfMemory(t *testing.T) {
	stacks := strings.Repeat("goroutine 1 [running]:\n", 1000)
	for _, c := range []struct {
		log     string
		limit   uint64
		reached bool
	}{
		{"fatal error: runtime: out of memory", testLimit, true},
		{"fatal error: runtime: cannot allocate memory", testLimit, true},
		{"runtime/cgo: pthread_create failed: Resource temporarily unavailable", testLimit, true},
		{"SIGSEGV: segmentation violation\nPC=0x43a09d m=6 sigcode=1 addr=0x0", testLimit, true},
		{"fatal error: runtime: out of memory", 0, false},
		{"panic: runtime error: invalid memory address or nil pointer dereference\n[signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=0x1]", testLimit, false},
	} {
		spec := shell(t.TempDir(), `echo "$0" >&2; exit 2`)
		spec.Args = append(spec.Args, "started\n"+c.log+"\n"+stacks)
		spec.MemoryLimit = c.limit
		err := begin(t, newSet(t), spec).Err()
		if err == nil || errors.Is(err, ErrMemoryLimit) != c.reached || strings.Contains(err.Error(), "goroutine") == c.reached {
			t.Errorf("%q with a limit of %d: error %.200v", c.log, c.limit, err)
		}
	}
}
