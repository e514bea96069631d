package listclient

import (
	"testing"
	"time"
)

func TestGatherWaitsWhileCallersReturnQuickly(t *testing.T) {
	const took = time.Millisecond // ten naps
	for _, c := range []struct {
		why                     string
		answered, queued, bytes int
		inFlight, oneCall       bool
		perYield                int   // values that arrive during each yield
		perNap                  []int // and during the naps
		naps, want              int   // want: values in the queue afterwards
	}{
		{why: "no caller returns", answered: 100, naps: 1},
		{why: "the callers return", answered: 100, perNap: []int{30, 30, 40, 50}, naps: 3, want: 100},
		{why: "earlier values are not those of the callers", answered: 100, queued: 90, perNap: []int{30, 30, 40, 50}, naps: 3, want: 190},
		{why: "some callers stay away", answered: 100, perNap: []int{30, 30, 0, 40}, naps: 3, want: 60},
		{why: "values arrive at the rate of the last round", answered: 100, perNap: []int{10, 10, 10}, naps: 1, want: 10},
		{why: "a batch has no more values", answered: 500, queued: 950, perNap: []int{80, 80}, naps: 1, want: 1030},
		{why: "a batch has no more bytes", answered: 100, queued: 500, bytes: 1000, perNap: []int{30}, want: 500},
		{why: "a few values are not worth a nap", answered: napFrom - 1, perNap: []int{napFrom}},
		{why: "another batch is in flight", answered: 100, inFlight: true, perNap: []int{30}},
		{why: "the callers run on this processor", answered: 100, perYield: 25, want: 100},
		{why: "a single value", answered: 1, perYield: 1},
		{why: "a single call with many values", answered: 100, oneCall: true, perYield: 1},
	} {
		a := queued(t, c.queued, max(c.bytes, 2))
		b := batch{commands: make([]command, c.answered)}
		if !c.oneCall {
			b.commands[0].group = newGroup(1)
		}
		last := a.answered(&b, took)
		if c.inFlight {
			a.inFlight = []*batch{{}}
		}
		arrive := func(n int) {
			for range n {
				a.requeue(command{group: newGroup(1)})
			}
		}
		naps := 0
		a.gather(last, scheduler{
			now:   func() time.Time { return time.Time{}.Add(time.Duration(naps) * took / 10) },
			yield: func() { arrive(c.perYield) },
			nap: func() {
				if naps++; naps <= len(c.perNap) {
					arrive(c.perNap[naps-1])
				}
			},
		})
		if naps != c.naps || a.queue.len() != c.want {
			t.Errorf("%s: %d naps and %d values, want %d and %d", c.why, naps, a.queue.len(), c.naps, c.want)
		}
	}
}

func TestManyLargeValuesFillABatchOn32Bits(t *testing.T) {
	a := queued(t, 1, 4<<20)
	if !a.fillsBatch(1000) {
		t.Error("1,000 values like one of 4 MiB do not fill a batch")
	}
}
