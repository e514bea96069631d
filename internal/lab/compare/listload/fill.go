package listload

import (
	"bytes"
	"context"

	"paxos/internal/lab/bench/load"
)

// valuesOf returns the values of a Fill, by their number.
func valuesOf(p load.Phase) func(number int) []byte {
	if p.Values != "" {
		return Kinds[p.Values].Value
	}
	return func(number int) []byte { return newValue(uint64(number), p.Bytes) }
}

// fillWindow is the number of values that FillAhead keeps in flight.
const fillWindow = 4096

// FillAhead implements Server.Fill for a client that keeps the order of
// the appends that it has begun. wait returns the index of a value.
func FillAhead[F any](count int, begin func(number int) (F, error), wait func(F) (uint64, error)) (first uint64, err error) {
	futures := make([]F, fillWindow)
	next := 0
	for oldest := range count {
		for ; next < min(count, oldest+fillWindow); next++ {
			if futures[next%fillWindow], err = begin(next); err != nil {
				return 0, err
			}
		}
		index, err := wait(futures[oldest%fillWindow])
		if err != nil {
			return 0, err
		}
		if oldest == 0 {
			first = index
		}
	}
	return first, nil
}

// verifyPage is the number of values in a read of verify.
const verifyPage = 1000

// verify compares the server's own list, from the index first, with the values of a Fill of a Kind.
func verify(ctx context.Context, p load.Phase, s Server, first uint64) error {
	reader, err := s.NewReader(ctx)
	if err != nil {
		return err
	}
	defer reader.Close()
	want := valuesOf(p)
	for number := 0; number < p.Entries; number += verifyPage {
		q := Query{From: first + uint64(number), Count: min(verifyPage, p.Entries-number), Local: true, AnyValues: true}
		if err := readChecked(ctx, reader, q, func(i int, value []byte) bool { return bytes.Equal(value, want(number+i)) }); err != nil {
			return err
		}
	}
	return nil
}
