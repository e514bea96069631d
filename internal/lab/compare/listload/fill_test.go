package listload

import (
	"bytes"
	"fmt"
	"testing"

	"paxos/internal/lab/bench/load"
	"paxos/server/value"
)

func TestTheValuesOfAKindAreCanonicalAndDependOnlyOnTheirNumber(t *testing.T) {
	for name, kind := range Kinds {
		v := kind.Value(7)
		parsed, err := value.Parse(string(v))
		if err != nil || parsed.String() != string(v) || !bytes.Equal(v, kind.Value(7)) || bytes.Equal(v, kind.Value(8)) {
			t.Errorf("%s: %s, error %v", name, v, err)
		}
	}
	if size := Kinds["text"].MeanBytes(); size != 1000 {
		t.Errorf("texts have %d bytes", size)
	}
}

func TestVerifyFindsOneWrongBitAnywhere(t *testing.T) {
	g, s := filled(t)
	first := len(s.values)
	p := load.Phase{Op: load.Fill, Values: "text", Entries: verifyPage + 1}
	_, err := g.Run(t.Context(), p, s)
	must(t, err)
	p.Op = load.Verify
	_, err = g.Run(t.Context(), p, s)
	must(t, err)
	for _, number := range []int{0, verifyPage - 1, verifyPage} {
		s.values[first+number][500] ^= 1
		if _, err := g.Run(t.Context(), p, s); err == nil {
			t.Errorf("no error for a change in value %d", number)
		}
		s.values[first+number][500] ^= 1
	}
}

func TestFillAheadWaitsForEachValueInTurn(t *testing.T) {
	const count = 2*fillWindow + 1
	waited := 0
	first, err := FillAhead(count, func(number int) (int, error) { return number, nil }, func(number int) (uint64, error) {
		if number != waited {
			return 0, fmt.Errorf("waits for %d, want %d", number, waited)
		}
		waited++
		return uint64(5 + number), nil
	})
	if err != nil || first != 5 || waited != count {
		t.Errorf("first index %d, %d values, error %v", first, waited, err)
	}
}
