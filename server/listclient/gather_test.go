package listclient

import (
	"testing"
	"time"
)

// arrivals returns a clock on which each nap takes the given time, and
// queues the next of counts values at a. naps is the number of naps so far.
func arrivals(a *appender, each time.Duration, counts ...int) (_ clock, naps *int) {
	var now time.Time
	naps = new(int)
	return clock{
		now: func() time.Time { return now },
		nap: func() {
			if *naps < len(counts) {
				for range counts[*naps] {
					a.requeue(command{group: newGroup(1)})
				}
			}
			*naps++
			now = now.Add(each)
		},
	}, naps
}

func TestGatherWaitsAsLongAsItPays(t *testing.T) {
	const took = time.Millisecond // ten naps
	for _, c := range []struct {
		why              string
		answered, queued int
		bytes            int
		arrive           []int
		naps             int
	}{
		{"no caller returns", 100, 0, 10, nil, 1},
		{"the callers return", 100, 0, 10, []int{30, 30, 40, 50}, 3},
		{"values that were queued before are not those of the callers", 100, 90, 10, []int{30, 30, 40, 50}, 3},
		{"some callers stay away", 100, 0, 10, []int{30, 30, 0, 40}, 3},
		{"values arrive at the rate of the last round", 100, 0, 10, []int{10, 10, 10}, 1},
		{"a batch has no more values", 500, 950, 10, []int{80, 80}, 1},
		{"a batch has no more bytes", 100, 500, 1000, []int{30}, 0},
		{"a few values are not worth a nap", napFrom - 1, 0, 10, []int{napFrom}, 0},
	} {
		a := queued(t, c.queued, c.bytes)
		fake, naps := arrivals(a, took/10, c.arrive...)
		a.gather(round{values: c.answered, took: took, queued: c.queued}, fake)
		if *naps != c.naps {
			t.Errorf("%s: %d naps, want %d", c.why, *naps, c.naps)
		}
	}
}
