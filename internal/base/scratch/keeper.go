package scratch

const (
	// period is the number of uses that are evaluated together.
	period = 256
	// slack is how many times larger than needed a buffer may be. With a lower limit,
	// buffers that are only sometimes needed at full size would be reallocated each time.
	slack = 4
	// least is the minimum need assumed, in bytes: smaller buffers are not worth freeing.
	least = 16 << 10
)

// Keeper decides whether a buffer's memory is kept. The zero value is ready to use.
type Keeper struct {
	uses int // in this period
	most int // maximum number of bytes that one of them needed
}

// Recycle is called after each use with the used buffer, and returns the buffer for the next use:
// the same one, emptied, or a smaller one after a period in which a fraction of it was sufficient.
func (k *Keeper) Recycle(b []byte) []byte {
	k.uses, k.most = k.uses+1, max(k.most, len(b))
	if k.uses < period {
		return b[:0]
	}
	enough := slack * max(k.most, least)
	most := k.most
	*k = Keeper{}
	if cap(b) <= enough {
		return b[:0]
	}
	return make([]byte, 0, most)
}
