package wal

import (
	"bytes"
	"testing"

	"paxos/internal/folder/diskread"
	"paxos/vfs"
)

// A marker that is missed would let recovery take a damaged log for a torn one.
func TestAMarkerIsFoundWhereverItStands(t *testing.T) {
	const size = 2*blockBytes + 512
	for name, around := range map[string][]byte{
		"zeros":                  {0},
		"the length of a marker": {markerPayloadBytes},
		"headers of markers":     marker{}.appendTo(nil, typeCommit)[:frameHeaderBytes],
		"sparse lengths":         append(make([]byte, 100), markerPayloadBytes),
	} {
		const boundary = headerBytes + blockBytes // between the first two reads
		for _, at := range []int64{headerBytes, headerBytes + 8, 1000, boundary - 32, boundary - 8, boundary, boundary + 8, size - markerBytes} {
			data := bytes.Repeat(around, size/len(around)+1)[:size]
			copy(data[at:], new(Batch).seal(typeClose, 7, testID, Position{1, at})[0])
			if at > headerBytes+markerBytes { // an earlier one that is not wanted
				copy(data[headerBytes:], new(Batch).seal(typeCommit, 6, testID, Position{1, headerBytes})[0])
			}
			fsys := vfs.NewMem(1)
			writeFile(t, fsys, segmentPath(1), data)
			file, err := fsys.Open(segmentPath(1))
			must(t, err)
			r := reader{segment: &segment{header: header{id: 1, logID: testID, size: size}, source: diskread.File{Under: file}}}
			if got, m, ok, err := r.findMarker(headerBytes, func(m marker) bool { return m.seq > 6 }); got != at || m.seq != 7 || !ok || err != nil {
				t.Errorf("a marker at %d among %s: got batch %d at %d, %t, %v", at, name, m.seq, got, ok, err)
			}
		}
	}
}
