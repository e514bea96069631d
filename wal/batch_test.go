package wal

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestSharedPartsGiveTheSameFramesAsCopiedOnes(t *testing.T) {
	var shared Batch // reused, as in a node
	rapid.Check(t, func(t *rapid.T) {
		var copied Batch
		shared.Reset()
		part := rapid.SliceOfN(rapid.Byte(), 0, 2*frameAlignment)
		for range rapid.IntRange(0, 6).Draw(t, "records") {
			head, tail := part.Draw(t, "head"), part.Draw(t, "tail")
			copied.Add(1, head, tail)
			if rapid.Bool().Draw(t, "shared") {
				shared.AddShared(1, head, tail)
			} else {
				shared.Add(1, head, tail)
			}
			if shared.Bytes() != copied.Bytes() || shared.Payload() != copied.Payload() || shared.PartSum() != copied.PartSum() {
				t.Fatalf("size, offset or checksum differ: %+v, want %+v", shared, copied)
			}
		}
		frames := func(b *Batch) []byte {
			return slices.Concat(b.seal(typeCommit, 7, testID, Position{3, headerBytes})...)
		}
		if got, want := frames(&shared), frames(&copied); !bytes.Equal(got, want) {
			t.Fatalf("frames %x, want %x", got, want)
		}
	})
}
