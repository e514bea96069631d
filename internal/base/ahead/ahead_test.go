package ahead

import (
	"errors"
	"io"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestAPoolWorksAheadAndLeavesAProcessorFree(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for processors, want := range map[int]int32{1: 1, 2: 1, 4: 3, 16: maxWorkers} {
		runtime.GOMAXPROCS(processors)
		synctest.Test(t, func(t *testing.T) { // it fails if a goroutine stays
			var p Pool
			for range 2 {
				var begun atomic.Int32
				finish := make(chan struct{})
				for range 10 {
					Start(&p, func() (int, error) { begun.Add(1); <-finish; return 0, nil })
				}
				synctest.Wait()
				atOnce := begun.Load()
				close(finish)
				synctest.Wait()
				if atOnce != want || begun.Load() != 10 {
					t.Errorf("%d processors: %d at once, want %d; %d of 10 in all", processors, atOnce, want, begun.Load())
				}
			}
		})
	}
}

func TestWithoutAPoolWorkIsDoneOnceWhenItIsNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs := 0
		result := Start(nil, func() (int, error) { runs++; return runs, nil })
		synctest.Wait()
		before := runs
		_, _ = result()
		if got, _ := result(); before != 0 || got != 1 {
			t.Errorf("%d runs before the result was needed, %d in all", before, got)
		}
	})
}

func TestASequenceKeepsTheOrderOfResultsAndErrors(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(8))
	failed := errors.New("failed")
	for failing, want := range map[int]error{0: failed, 7: failed, 20: io.EOF} {
		synctest.Test(t, func(t *testing.T) {
			read := 0
			s := NewSequence(func() (Task[int], error) {
				n := read
				if read++; n == 20 {
					return Task[int]{}, io.EOF
				}
				return Task[int]{Work: func() (int, error) {
					if n == failing {
						return 0, failed
					}
					runtime.Gosched()
					return n, nil
				}}, nil
			})
			for n := range 25 {
				if got, err := s.Next(); n < failing && (got != n || err != nil) || n >= failing && err != want {
					t.Fatalf("result %d, with an error at %d: %d, %v", n, failing, got, err)
				}
			}
		})
	}
}

func TestASequenceReadsALimitedWayAhead(t *testing.T) {
	for bytes, want := range map[int]int{1: maxTasks, maxBytes / 4: 4, 3 * maxBytes: 2} {
		read := 0
		s := NewSequence(func() (Task[int], error) {
			if read++; read > 10_000 {
				return Task[int]{}, io.EOF
			}
			return Task[int]{Bytes: bytes, Work: func() (int, error) { return 0, nil }}, nil
		})
		for taken := range 10 {
			if _, err := s.Next(); err != nil || read-taken != want {
				t.Fatalf("tasks of %d bytes: %d were held, want %d: %v", bytes, read-taken, want, err)
			}
		}
	}
}
