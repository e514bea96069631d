package catchup

import (
	"slices"
	"testing"

	"paxos/internal/core/fetch"
	"paxos/list"
	"paxos/protocol"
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

// imagesOf is a store whose head stays the same while the images that it names change.
type imagesOf struct{ named storage.Images }

func (s *imagesOf) Head() (protocol.Instance, []byte, error) {
	return 7, AppendTrailer([]byte("a head"), s.named), nil
}

// Images change without a checkpoint. A peer that starts a transfer must not
// be referred to a dropped image, even if heads are requested continuously.
func TestAHeadInTheCacheNamesTheImagesThatThereAre(t *testing.T) {
	var c fetch.HeadCache
	s := new(imagesOf)
	for generation := range uint32(5) {
		s.named.Newest = storage.Image{Index: uint64(1000 * (generation + 1)), Generation: generation + 1, Pieces: 1, Bytes: 1}
		number, data, err := c.Get(s.Head, 0, protocol.Time(generation))
		if _, got, _ := SplitTrailer(data); err != nil || number != 7 || got.Image != s.named.Newest {
			t.Fatalf("head %d names %+v, want %+v (%v)", number, got.Image, s.named.Newest, err)
		}
		_, again, _ := c.Get(s.Head, 7, protocol.Time(generation)) // the same for a running transfer
		if string(again) != string(data) {
			t.Fatal("two heads have the same number")
		}
	}
}
