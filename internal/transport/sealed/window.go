package sealed

// windowWords is the size of a window in words of 64 numbers. A datagram can be overtaken by
// 2,048 others and still be distinguished from a replay, or by up to 63 fewer, because the window
// advances by whole words. At 100,000 datagrams per second this is 20 ms. A receiver reads the
// datagrams of a group from one queue in order of arrival, so only the network can reorder them.
const windowWords = 32

// window records which numbers of a sender's datagrams to one group were received. The
// zero value is an empty window.
type window struct {
	front    uint64              // index of the word with the highest number received
	received [windowWords]uint64 // ring of words up to front
}

// admit records number and reports whether it is new. Numbers before the window count as
// received: this only loses a datagram.
func (w *window) admit(number uint32) bool {
	word, bit := uint64(number/64), uint64(1)<<(number%64)
	if w.front >= windowWords+word {
		return false
	}
	w.advance(word)
	slot := &w.received[word%windowWords]
	if *slot&bit != 0 {
		return false
	}
	*slot |= bit
	return true
}

// advance moves the front to word if that is higher, and clears the words that enter the window.
func (w *window) advance(word uint64) {
	for next := max(w.front+1, word-min(word, windowWords-1)); next <= word; next++ {
		w.received[next%windowWords] = 0
	}
	w.front = max(w.front, word)
}
