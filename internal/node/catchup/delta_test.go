package catchup

import (
	"crypto/sha256"
	"fmt"
	"testing"
)

func TestEachPieceIsEitherFetchedOrCopied(t *testing.T) {
	digests := func(pieces string) (all []byte) {
		for _, p := range []byte(pieces) {
			digest := sha256.Sum256([]byte{p})
			all = append(all, digest[:]...)
		}
		return all
	}
	for _, c := range []struct{ theirs, own, want string }{
		{"abcd", "", "[{0 4}]"},
		{"abc", "abc", "[{0 4}]"}, // not the digests of four pieces
		{"xaby", "abc", "[{0 1} {3 4}] 1<0 2<1"},
		{"bxyb", "ab", "[{0 0} {1 3}] 0<1 3<1"},
		{"abcd", "dcba", "[{0 0}] 0<3 1<2 2<1 3<0"},
	} {
		fetch, copies := Delta(4, digests(c.theirs), 7, digests(c.own))
		got := fmt.Sprint(fetch)
		for _, piece := range copies {
			got += fmt.Sprintf(" %d<%d", piece.Number, piece.From)
		}
		if got != c.want {
			t.Errorf("%s from %s: %s, want %s", c.theirs, c.own, got, c.want)
		}
	}
}
