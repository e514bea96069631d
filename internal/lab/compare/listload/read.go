package listload

import (
	"context"
	"fmt"
	"math/rand/v2"

	"paxos/internal/lab/bench/load"
)

// read runs a phase of reads on the values of a Fill, which begin at the index first.
func read(ctx context.Context, p load.Phase, s Server, first uint64) (load.Result, error) {
	readers, err := openAll(ctx, p.InFlight, s.NewReader)
	if err != nil {
		return load.Result{}, err
	}
	defer closeAll(readers)
	next := selector(p)
	return load.Run(ctx, p, func(ctx context.Context, caller int, _ []byte) error {
		number, count := next(caller)
		q := Query{From: first + uint64(number), Count: count, Local: p.Local}
		return readChecked(ctx, readers[caller], q, func(i int, value []byte) bool {
			n, err := numberOf(value, p.Bytes)
			return err == nil && n == uint64(number+i)
		})
	})
}

// readChecked returns an error unless the answer has q.Count values, each of which is right at its position.
func readChecked(ctx context.Context, r Reader, q Query, isRight func(i int, value []byte) bool) error {
	received, right := 0, 0
	err := r.Read(ctx, q, func(value []byte) {
		if isRight(received, value) {
			right++
		}
		received++
	})
	if err == nil && (received != q.Count || right != q.Count) {
		err = fmt.Errorf("answer has %d values, %d of them right", received, right)
	}
	if err != nil {
		return fmt.Errorf("read %d entries from index %d: %w", q.Count, q.From, err)
	}
	return nil
}

// selector returns a function that selects a caller's next read: the number of its first value, and the count.
func selector(p load.Phase) func(caller int) (number, count int) {
	switch p.Op {
	case load.ReadAny:
		return func(int) (int, int) { return rand.IntN(p.Entries), 1 }
	case load.ReadNewest:
		return func(int) (int, int) { return p.Entries - 1 - rand.IntN(load.PageEntries), 1 }
	}
	// The consumers are spread evenly. The random shift keeps a phase
	// from finding the pages of the previous phase in a cache.
	pages := p.Entries / load.PageEntries
	shift := rand.IntN(pages)
	page := make([]int, p.InFlight)
	for caller := range page {
		page[caller] = shift + caller*pages/p.InFlight
	}
	return func(caller int) (int, int) {
		page[caller]++
		return page[caller] % pages * load.PageEntries, load.PageEntries
	}
}
