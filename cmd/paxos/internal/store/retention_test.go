package store

import (
	"context"
	"errors"
	"math"
	"slices"
	"testing"

	"paxos/server/listclient"
)

// policyHolder is a cluster that has only a policy.
type policyHolder struct {
	trimmable
	policy listclient.Retention
}

func (h *policyHolder) state(context.Context) (frontState, error) {
	return frontState{Retention: h.policy}, nil
}

func (h *policyHolder) SetRetention(_ context.Context, policy listclient.Retention) error {
	h.policy = policy
	return nil
}

func TestALimitThatWasLiftedDuringTheQuestionDoesNotReturn(t *testing.T) {
	lifted := &policyHolder{}
	err := replacePolicy(t.Context(), lifted, listclient.Retention{MaxEntries: 10}, listclient.Retention{MaxEntries: 10, MaxBytes: 1000})
	if err == nil || lifted.policy != (listclient.Retention{}) {
		t.Errorf("error %v, and the policy %+v", err, lifted.policy)
	}
}

// sizesOf returns a sizeReader for a list whose sizes follow from the indexes.
func sizesOf(size func(index uint64) float64) sizeReader {
	return func(_ context.Context, indexes []uint64) (sizes []float64, _ error) {
		for _, index := range indexes {
			sizes = append(sizes, size(index))
		}
		return sizes, nil
	}
}

func TestTheEstimateFollowsSizesThatChangeOverTime(t *testing.T) {
	const first, length = 500_000, 1_500_000
	either := func(long bool) float64 {
		if long {
			return 10_000
		}
		return 10
	}
	for name, size := range map[string]func(uint64) float64{
		"constant":         func(uint64) float64 { return 100 },
		"growing":          func(i uint64) float64 { return float64(1 + (i-first)/1000) },
		"long, then short": func(i uint64) float64 { return either(i < first+300_000) },
		"a few long first": func(i uint64) float64 { return either(i < first+500) },
		"a few long last":  func(i uint64) float64 { return either(i >= length-500) },
		"alternating":      func(i uint64) float64 { return either(i%2 == 0) },
	} {
		total := 0.0
		for i := uint64(first); i < length; i++ {
			total += size(i)
		}
		for _, share := range []float64{0.001, 0.08, 0.5, 0.9, 1.2} {
			limit := total * share
			kept := uint64(0)
			for room := limit; kept < length-first && room >= size(length-1-kept); kept++ {
				room -= size(length - 1 - kept)
			}
			dropped := float64(length - first - kept)
			got := estimateSize(t.Context(), sizesOf(size), frontState{First: first, Length: length}, uint64(limit))
			if math.Abs(got.bytes-total) > 0.05*total || math.Abs(float64(got.dropped)-dropped) > 0.05*(length-first) {
				t.Errorf("%s, with a limit of %.0f: %+v, want %.0f bytes and %.0f dropped", name, limit, *got, total, dropped)
			}
		}
	}
}

func TestASampleIsBoundedAndCoversTheList(t *testing.T) {
	for _, retained := range []uint64{1, 2, 1000, 1e6, 1e12} {
		now := frontState{First: 7, Length: 7 + retained}
		indexes, counts := sample(now, 1024)
		end := now.Length
		for i, count := range counts {
			if indexes[i] >= end || indexes[i] < end-count {
				t.Fatalf("index %d is not among the %d values before %d", indexes[i], count, end)
			}
			end -= count
		}
		if end != now.First || len(indexes) > 2000 {
			t.Errorf("%d ranges of %d values end at index %d", len(indexes), retained, end)
		}
	}
}

func TestTheLastCompleteSampleCounts(t *testing.T) {
	for succeeding := range 2 {
		calls := 0
		got := estimateSize(t.Context(), func(ctx context.Context, indexes []uint64) ([]float64, error) {
			if _, limited := ctx.Deadline(); !limited {
				t.Error("a read has no time limit")
			}
			if calls++; calls > succeeding {
				return nil, errors.New("too slow")
			}
			return slices.Repeat([]float64{10}, len(indexes)), nil
		}, frontState{Length: 5000}, 10_000)
		if (got == nil) != (succeeding == 0) || got != nil && *got != (sizeEstimate{bytes: 50_000, dropped: 4000}) {
			t.Errorf("after %d samples: %+v", succeeding, got)
		}
	}
}

func TestALowerSizeNeedsConsentWhateverTheEstimateIs(t *testing.T) {
	now := frontState{Length: 1000, Retention: listclient.Retention{MaxBytes: 5000}}
	for want, size := range map[string]*sizeEstimate{
		"the oldest values, if the list exceeds the new size":                                nil,
		"probably no values at present; the oldest values, if the list exceeds the new size": {bytes: 2048},
		"about 920 of 1,000 values (92.0 %), the oldest, for the new size":                   {bytes: 2048, dropped: 920},
	} {
		p := planRetention(now, listclient.Retention{MaxBytes: 4000}, size)
		if !slices.Equal(p.Lost, []string{want}) || slices.Contains(p.Found, "the retained values take about 2.0 KiB") != (size != nil) {
			t.Errorf("found %q and lost %q, want %q", p.Found, p.Lost, want)
		}
		if p := planRetention(now, listclient.Retention{MaxBytes: 6000}, size); p.Lost != nil {
			t.Errorf("a higher limit loses %q", p.Lost)
		}
	}
}
