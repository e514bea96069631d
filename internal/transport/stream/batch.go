package stream

import (
	"bytes"
	"sort"

	"paxos/internal/base/scratch"
	"paxos/internal/transport"
	"paxos/protocol"
)

const (
	// sendBytes limits the size of the frames that are encoded at a time.
	sendBytes = 256 << 10
	// sendDatagrams limits their number.
	sendDatagrams = 4096
)

// batch holds some datagrams of one Send, and their frames for one peer. The frames of the next
// peer overwrite these, so queued frames are copied, once for all peers.
type batch struct {
	out    []transport.Datagram
	fit    []int    // indexes in out of the datagrams that may be sent
	mixed  bool     // some of them are for a single peer
	copies [][]byte // queued frames by index in out; nil if no peer has queued it

	frames  []byte
	keeper  scratch.Keeper // of frames
	ends    []int          // end of each frame in frames
	index   []int          // index in out of each frame
	encoded bool           // frames is valid for all peers
}

// fill sets the batch to the first datagrams of out, up to the limits, and returns their number.
// It skips datagrams that are not sendable.
func (b *batch) fill(out []transport.Datagram, sendable func(transport.Datagram) bool) int {
	b.fit, b.mixed, b.encoded = b.fit[:0], false, false
	size, n := 0, 0
	for n < min(len(out), sendDatagrams) && size < sendBytes {
		if sendable(out[n]) {
			b.fit = append(b.fit, n)
			b.mixed = b.mixed || out[n].Only != protocol.Peer{}
			size += frameHeader + len(out[n].Data)
		}
		n++
	}
	b.out = out[:n]
	clear(b.copies)
	if cap(b.copies) < n {
		b.copies = make([][]byte, n)
	}
	b.copies = b.copies[:n]
	return n
}

// encode encodes the frames for one peer and reports whether there are any.
func (b *batch) encode(to protocol.NodeID) bool {
	if b.encoded {
		return len(b.ends) > 0
	}
	b.frames, b.ends, b.index = b.keeper.Recycle(b.frames), b.ends[:0], b.index[:0]
	for _, i := range b.fit {
		d := b.out[i]
		if d.Only != (protocol.Peer{}) && d.Only.ID != to {
			continue
		}
		b.frames = appendFrame(b.frames, d)
		b.ends = append(b.ends, len(b.frames))
		b.index = append(b.index, i)
	}
	b.encoded = !b.mixed
	return len(b.ends) > 0
}

// from returns the frame that contains byte n of frames, and the offset in it.
func (b *batch) from(n int) (frame, offset int) {
	frame = sort.SearchInts(b.ends, n+1)
	return frame, n - b.start(frame)
}

func (b *batch) start(frame int) int {
	if frame == 0 {
		return 0
	}
	return b.ends[frame-1]
}

// copy returns an immutable copy of a frame.
func (b *batch) copy(frame int) []byte {
	i := b.index[frame]
	if b.copies[i] == nil {
		b.copies[i] = bytes.Clone(b.frames[b.start(frame):b.ends[frame]])
	}
	return b.copies[i]
}

// release drops the references to the caller's data and to queued frames.
func (b *batch) release() {
	b.out = nil
	clear(b.copies)
}
