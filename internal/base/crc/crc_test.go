package crc

import (
	"hash/crc32"
	"math/rand/v2"
	"testing"
)

func TestTheChecksumOfPartsIsThatOfTheWhole(t *testing.T) {
	rng := rand.NewChaCha8([32]byte{1})
	data := make([]byte, 1<<20)
	rng.Read(data)
	table := crc32.MakeTable(crc32.Castagnoli)
	sum := func(b []byte) uint32 { return crc32.Checksum(b, table) }
	for _, size := range []int{0, 1, 2, 7, 8, 255, pieceBytes, 3 * pieceBytes, 4096, 65537, 1<<20 - 3, 1 << 20} {
		if got := Extend(Of(data[:size/3]), data[size/3:size]); got != sum(data[:size]) {
			t.Errorf("%d bytes: %08x, want %08x", size, got, sum(data[:size]))
		}
		for _, at := range []int{0, 1, size / 3, size / 2, size - 1, size} {
			if at < 0 || at > size {
				continue
			}
			a, b, whole := sum(data[:at]), sum(data[at:size]), sum(data[:size])
			if got := Join(a, b, size-at); got != whole {
				t.Errorf("%d and %d bytes: %08x, want %08x", at, size-at, got, whole)
			}
			if got := Join(a, whole, size-at); got != b {
				t.Errorf("what follows %d of %d bytes: %08x, want %08x", at, size, got, b)
			}
		}
	}
}

func BenchmarkJoin(b *testing.B) {
	for b.Loop() {
		Join(0x12345678, 0x87654321, 61_234)
	}
}
