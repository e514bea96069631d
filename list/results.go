package list

import "paxos/protocol"

// results holds the list indexes of a session's last commands: always exactly the last min(last
// seq, SessionWindow) of them. Commands that are adjacent in the list share a span. Seqs need
// not be stored, because the spans are in seq order up to the session's last command.
type results struct {
	ring    []indexRange // its length is 0 or a power of two
	first   int          // index of the oldest span in ring
	n       int          // number of spans
	covered int          // number of commands in them
}

// indexRange represents commands that are adjacent in the list: the index after the last
// one in the upper 52 bits, and their number (1 to SessionWindow) in the lowest 11. With failedBit,
// the commands are a batch whose condition has failed, and the upper bits are the number of values at that time.
type indexRange uint64

const (
	failedBit      = 1 << 11
	rangeCountBits = 12 // including failedBit
)

func makeIndexRange(end uint64, count int) indexRange {
	return indexRange(end<<rangeCountBits | uint64(count))
}

func (s indexRange) end() uint64  { return uint64(s >> rangeCountBits) }
func (s indexRange) count() int   { return int(s & (failedBit - 1)) }
func (s indexRange) failed() bool { return s&failedBit != 0 }

func (r *results) at(i int) *indexRange { return &r.ring[(r.first+i)&(len(r.ring)-1)] }

// add records that the session's next count commands are directly before index end.
func (r *results) add(end uint64, count int) {
	start := end - uint64(count)
	count = min(count, protocol.SessionWindow)
	if r.n > 0 {
		if newest := r.at(r.n - 1); newest.end() == start && !newest.failed() {
			r.covered -= newest.count()
			count = min(count+newest.count(), protocol.SessionWindow)
			r.n--
		}
	}
	r.trim(protocol.SessionWindow - count)
	r.push(makeIndexRange(end, count))
}

// addFailed records that the session's next count commands have failed when the list had that many values.
func (r *results) addFailed(values uint64, count int) {
	r.trim(protocol.SessionWindow - count)
	r.push(makeIndexRange(values, count) | failedBit)
}

// trim removes the oldest commands until at most most are left.
func (r *results) trim(most int) {
	for r.covered > most {
		oldest := r.at(0)
		if excess := r.covered - most; excess < oldest.count() {
			*oldest -= indexRange(excess)
			r.covered = most
			return
		}
		r.covered -= oldest.count()
		r.first = (r.first + 1) & (len(r.ring) - 1)
		r.n--
	}
}

func (r *results) push(s indexRange) {
	if r.n == len(r.ring) {
		r.grow()
	}
	r.n++
	r.covered += s.count()
	*r.at(r.n - 1) = s
}

func (r *results) grow() {
	bigger := make([]indexRange, max(4, 2*len(r.ring)))
	for i := range r.n {
		bigger[i] = *r.at(i)
	}
	r.ring, r.first = bigger, 0
}

// find returns the span of the command that is back seqs before the last one, and how many commands follow it there.
func (r *results) find(back uint64) (span indexRange, within uint64, ok bool) {
	if back >= uint64(r.covered) {
		return 0, 0, false
	}
	for i := r.n - 1; ; i-- {
		s := *r.at(i)
		if back < uint64(s.count()) {
			return s, back, true
		}
		back -= uint64(s.count())
	}
}
