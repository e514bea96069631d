package catchup

import (
	"slices"
	"testing"

	"paxos/list"
	"paxos/storage"
)

func TestATrailerComesBackAndNothingElseIsTakenForOne(t *testing.T) {
	head := []byte("the head of a list, which is longer than a trailer, as all of them are")
	if got := AppendTrailer(slices.Clone(head), storage.Images{}); string(got) != string(head) {
		t.Error("a trailer was appended for a store without images")
	}
	named := storage.Images{Newest: storage.Image{Index: 5000, Generation: 3, Pieces: 2, Bytes: 300, Sum: 9}, Kept: 4}
	data := AppendTrailer(slices.Clone(head), named)
	back, got, found := SplitTrailer(data)
	if !found || string(back) != string(head) || got.Image != named.Newest || got.Kept != named.Kept || got.Check(4) != nil {
		t.Errorf("got %q, %+v, %v: %v", back, got, found, got.Check(4))
	}
	for i := len(head); i < len(data); i++ {
		damaged := slices.Clone(data)
		damaged[i] ^= 1
		if _, _, found := SplitTrailer(damaged); found {
			t.Errorf("trailer with damaged byte %d was accepted", i-len(head))
		}
	}
	for _, wrong := range []Trailer{
		{}, {Image: storage.Image{Index: 9, Generation: 1, Pieces: 2, Bytes: 1}},
		{Image: storage.Image{Index: 9, Generation: 1, Pieces: 1, Bytes: list.MaxRawPiece + 1}},
		{Image: storage.Image{Index: 9, Generation: 1 << 31, Pieces: 1, Bytes: 1}},
		{Image: storage.Image{Index: 1023, Generation: 1, Pieces: 1, Bytes: 1}, Kept: 1},
		{Image: storage.Image{Index: 5000, Generation: 1, Pieces: 1, Bytes: 1}, Kept: 4}, // of three chunks
	} {
		if wrong.Check(3) == nil {
			t.Errorf("%+v was accepted", wrong)
		}
	}
}
