package vfs

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestWritePartsAppendsTheirConcatenation(t *testing.T) {
	lengths := []int{0, 0, 1, 7, BlockBytes - 1, BlockBytes, maxDirect - BlockBytes, maxDirect, maxDirect + 1}
	for _, direct := range []bool{false, true} {
		mem := memWithDir(t, 1)
		file := create(t, mem, "/d/a", "")
		if direct {
			file = &directFile{File: alignedOnly{file, t}}
		}
		var want []byte
		for count := range 12 {
			parts := make([][]byte, count%6)
			for i := range parts {
				parts[i] = noise(lengths[rand.IntN(len(lengths))])
			}
			must(t, WriteParts(file, parts, int64(len(want))))
			want = append(want, slices.Concat(parts...)...) // after the call, which must not change parts
			if got := bytes.TrimRight([]byte(content(t, mem, "/d/a")), "\x00"); !bytes.Equal(got, want) {
				t.Fatalf("direct %t: after %d parts, the file has other data: %d bytes, want %d", direct, len(parts), len(got), len(want))
			}
		}
	}
}
