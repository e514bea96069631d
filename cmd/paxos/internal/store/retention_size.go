package store

import (
	"context"
	"math/rand/v2"
	"time"
)

// sizeReader returns the sizes of the values at some indexes, in bytes as a policy counts them. A trimmed value has size 0.
type sizeReader func(ctx context.Context, indexes []uint64) ([]float64, error)

// sizeEstimate is the effect of a limit of bytes on the retained values.
type sizeEstimate struct {
	bytes   float64 // of all of them
	dropped uint64  // number of the oldest ones, which do not fit
}

// estimateTimeout limits the time for an estimate. The command is the remedy for a full disk, and must not wait for one.
const estimateTimeout = 2 * time.Second

// estimateSize takes ever finer samples of the list, and returns the estimate from the last that
// was completed in time, or nil if none was. So long values and slow disks cost precision, not time.
func estimateSize(ctx context.Context, read sizeReader, now frontState, limit uint64) (best *sizeEstimate) {
	ctx, cancel := context.WithTimeout(ctx, estimateTimeout)
	defer cancel()
	for _, parts := range []uint64{16, 128, 1024} {
		indexes, counts := sample(now, parts)
		sizes, err := read(ctx, indexes)
		if err != nil {
			break
		}
		best = new(sizeEstimate)
		for i, size := range sizes {
			room := max(float64(limit)-best.bytes, 0)
			bytes := size * float64(counts[i])
			if bytes > room {
				best.dropped += counts[i] - uint64(room/size)
			}
			best.bytes += bytes
		}
	}
	return best
}

// sample divides the retained values into ranges, newest first, and returns an index in each and the number
// of its values. A range has at most one of the given parts of the list. Ranges are shorter near the ends,
// because a low limit retains only the newest values, and a limit just below the size drops only the oldest.
func sample(now frontState, parts uint64) (indexes, counts []uint64) {
	// The ranges grow to their full length over this fraction of the list.
	const endShare = 64
	// A fixed place in each range could miss a periodic pattern. With a fixed seed, --dry-run prints the same plan.
	random := rand.New(rand.NewPCG(0, parts))
	for end := now.Length; end > now.First; {
		toNearestEnd := min(now.Length-end, end-now.First)
		count := min(now.Length-now.First, toNearestEnd*endShare) / parts
		count = min(max(count, 1), end-now.First)
		end -= count
		indexes = append(indexes, end+random.Uint64N(count))
		counts = append(counts, count)
	}
	return indexes, counts
}
