package torture

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"paxos/internal/sys/system"
)

// trimEvery is the pause between two trims while the nemesis trim is active.
const trimEvery = 100 * time.Millisecond

// front is what the nemesis trim knows of the front of the list. The nemesis trims only values that it has read.
// They complete each answer that begins at a later index, so all checks see whole lists. The zero value permits no trim.
type front struct {
	mu        sync.Mutex
	read      []int64 // the list from index 0
	requested int64   // the highest index in a trim that was sent; at most len(read)
	acked     int64   // the highest first index in an answer to a trim
}

// bounds returns the range in which the first index of a linearizable read lies.
func (f *front) bounds() (acked, requested int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.acked, f.requested
}

// check returns an error if an answer has an impossible first index. acked is that of bounds before the request.
func (f *front) check(answer *http.Response, acked int64) error {
	first := firstOf(answer)
	if _, requested := f.bounds(); first < 0 || first > requested {
		return fmt.Errorf("%w: the list begins at index %d, but no trim beyond %d was requested", errInvalidAnswer, first, requested)
	}
	if first < acked && answer.Header.Get("Paxos-Consistency") == "linearizable" {
		return fmt.Errorf("%w: the list begins at index %d after a trim before %d was acknowledged", errInvalidAnswer, first, acked)
	}
	return nil
}

// firstOf returns the index of the first retained value that an answer reports, or 0.
func firstOf(answer *http.Response) int64 {
	first, _ := strconv.ParseInt(answer.Header.Get("Paxos-First"), 10, 64)
	return first
}

// complete returns the whole list for the retained values of an answer that has passed check.
func (f *front) complete(answer *http.Response, retained []int64) []int64 {
	first := firstOf(answer)
	if first == 0 {
		return retained
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Concat(f.read[:first], retained)
}

// next records a whole list, and draws the index for the next trim.
func (f *front) next(list []int64, r *rand.Rand) (before int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.read = append(f.read, list[min(len(f.read), len(list)):]...)
	switch length := int64(len(f.read)); r.IntN(10) {
	case 0:
		before = length // all values
	case 1:
		before = r.Int64N(f.requested + 1) // usually has no effect
	default:
		before = f.requested + r.Int64N((length-f.requested)/2+1)
	}
	f.requested = max(f.requested, before)
	return before
}

// trimList is a nemesis that trims the list again and again, at random servers.
func trimList(ctx context.Context, w *world, r *rand.Rand) (string, func() error, error) {
	ctx, stop := context.WithCancel(ctx)
	r = fork(r) // the schedule continues to use the original
	ended := make(chan error, 1)
	go func() {
		for ; ctx.Err() == nil; system.Sleep(ctx, trimEvery) {
			// Other errors are expected while other nemeses are active.
			if err := w.servers.trim(ctx, r); errors.Is(err, errInvalidAnswer) {
				ended <- err
				return
			}
		}
		ended <- nil
	}()
	acked, _ := w.servers.front.bounds()
	return fmt.Sprintf("from index %d", acked), func() error { stop(); return <-ended }, nil
}

// trim reads the list at one server, and trims it at another.
func (w *serverWorkload) trim(ctx context.Context, r *rand.Rand) error {
	if !w.gate.TryRLock() { // it must not wait: withoutClients may end this nemesis
		return nil
	}
	defer w.gate.RUnlock()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	list, err := w.wholeList(ctx, 1+r.IntN(w.cluster.Count()), readWhole)
	if err != nil {
		return err
	}
	before := w.front.next(list, r)
	answer, err := send(ctx, w.cluster.Client(), http.MethodPost, w.cluster.URL(1+r.IntN(w.cluster.Count()), "/v1/trim"), fmt.Sprintf(`{"before": %d}`, before))
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return failure(answer)
	}
	var a struct{ First int64 }
	if err := json.NewDecoder(answer.Body).Decode(&a); err != nil {
		return err
	}
	w.front.mu.Lock()
	defer w.front.mu.Unlock()
	if a.First < max(before, w.front.acked) || a.First > w.front.requested {
		return fmt.Errorf("%w: a trim before %d leaves the first index %d; want %d to %d", errInvalidAnswer, before, a.First, max(before, w.front.acked), w.front.requested)
	}
	w.front.acked = a.First
	return nil
}
