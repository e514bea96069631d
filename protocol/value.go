package protocol

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// SessionID identifies a client session. The list numbers sessions as it opens them,
// so ids are never reused, even if a session's Open arrives twice. 0 means none.
type SessionID uint64

// Seq numbers the commands of a session, from 1 without gaps.
type Seq uint64

// Nonce is a random number by which a client recognises the session it opened.
type Nonce [16]byte

func (n Nonce) String() string { return fmt.Sprintf("%x", n[:]) }

// Run is a run of consecutive commands of one session. Block holds Count payloads, each
// a uvarint length followed by its bytes. Submit, Value and the list's chunks use the
// same block format, so that commands are copied in bulk and not parsed one by one.
type Run struct {
	Session SessionID
	First   Seq
	Count   int
	Block   []byte
	Batch   Batch // of which the run is a part; zero: none
}

// Last returns the seq of the run's last command.
func (r Run) Last() Seq { return r.First + Seq(r.Count) - 1 }

// Check returns an error unless the block holds exactly Count payloads of
// at most MaxPayload bytes, and the seqs neither start at 0 nor overflow.
func (r Run) Check() error {
	_, err := r.check()
	return err
}

// check is Check, and also returns the marks of all payloads.
func (r Run) check() (marks uint64, err error) {
	if r.Session == 0 || r.First == 0 || r.Count < 1 {
		return 0, fmt.Errorf("run of %d commands from seq %d of session %d", r.Count, r.First, r.Session)
	}
	if r.Last() < r.First {
		return 0, fmt.Errorf("run of %d commands from seq %d wraps", r.Count, r.First)
	}
	rest, marks, err := skipPayloads(r.Block, r.Count)
	if err != nil {
		return 0, err
	}
	if len(rest) != 0 {
		return 0, fmt.Errorf("run of %d commands has %d bytes too many", r.Count, len(rest))
	}
	return marks, r.checkBatch()
}

// Drop returns r without its first n commands. n must
// be less than r.Count, and r must have passed Check.
func (r Run) Drop(n int) Run {
	rest, err := SkipPayloads(r.Block, n)
	if err != nil || n >= r.Count {
		panic(fmt.Sprintf("protocol: drop %d of a run of %d: %v", n, r.Count, err))
	}
	return Run{Session: r.Session, First: r.First + Seq(n), Count: r.Count - n, Block: rest, Batch: r.Batch}
}

// Take returns the first n commands of r, where 0 < n <= r.Count. r must have passed Check.
func (r Run) Take(n int) Run {
	rest, err := SkipPayloads(r.Block, n)
	if err != nil || n < 1 || n > r.Count {
		panic(fmt.Sprintf("protocol: take %d of a run of %d: %v", n, r.Count, err))
	}
	return Run{Session: r.Session, First: r.First, Count: n, Block: r.Block[:len(r.Block)-len(rest)], Batch: r.Batch}
}

// Split splits r after the commands whose payloads fit the given number of bytes,
// but after at least one. rest is empty if all fit. r must have passed Check.
func (r Run) Split(bytes int) (part, rest Run) {
	if len(r.Block) <= bytes {
		return r, Run{}
	}
	n, block := 0, r.Block
	for n < r.Count {
		_, after, err := NextPayload(block)
		if err != nil {
			panic(fmt.Sprintf("protocol: a run that was checked is malformed at command %d: %v", n, err))
		}
		if n > 0 && len(r.Block)-len(after) > bytes {
			break
		}
		n, block = n+1, after
	}
	part, rest = r, r
	part.Count, part.Block = n, r.Block[:len(r.Block)-len(block)]
	rest.First, rest.Count, rest.Block = r.First+Seq(n), r.Count-n, block
	return part, rest
}

// AppendPayload appends a payload to a block.
func AppendPayload(block, payload []byte) []byte {
	block = binary.AppendUvarint(block, uint64(len(payload)))
	return append(block, payload...)
}

// PayloadSize returns the number of bytes that a payload of n bytes takes in a block.
func PayloadSize(n int) int { return uvarintLen(uint64(n)) + n }

// Marks in the length of a payload (package internal/core/large). Versions that do not know
// a mark refuse the block, because they take the payload for too long.
const (
	partBit     = 1 << 15 // a part of a large command or value
	fragmentBit = 1 << 16 // in addition, if the part is a fragment
	markBits    = partBit | fragmentBit
)

// FragmentKind is the first byte of a fragment: a part with data of a large value of the list.
const FragmentKind = 3

// AppendPart appends a part of a large command or value to a block.
func AppendPart(block, part []byte) []byte {
	block = binary.AppendUvarint(block, uint64(len(part))|marksOf(part))
	return append(block, part...)
}

// marksOf returns the marks of a part.
func marksOf(part []byte) uint64 {
	if len(part) > 0 && part[0] == FragmentKind {
		return partBit | fragmentBit
	}
	return partBit
}

// PartSize returns the number of bytes that a part of n bytes takes in a block.
func PartSize(n int) int { return uvarintLen(uint64(n)|partBit) + n }

// StartsWithPart reports whether the first payload of a block is a part of a large command.
func StartsWithPart(block []byte) bool { return firstMarks(block) != 0 }

// StartsWithFragment reports whether the first payload of a block is a fragment.
func StartsWithFragment(block []byte) bool { return firstMarks(block)&fragmentBit != 0 }

// firstMarks returns the marks of the first payload of a block. They are in the third byte of its length.
func firstMarks(block []byte) uint64 {
	if len(block) < 3 || block[0]&block[1] < 0x80 {
		return 0
	}
	return uint64(block[2]) << 14 & markBits
}

var errBlock = errors.New("payload longer than its block or the limit")

// NextPayload splits the first payload off a block.
// The payload has no spare capacity, so that an append to it cannot overwrite the next one.
func NextPayload(block []byte) (payload, rest []byte, err error) {
	if len(block) > 0 && block[0] < 0x80 { // nearly all payloads have a one-byte length
		if end := int(block[0]) + 1; end <= len(block) {
			return block[1:end:end], block[end:], nil
		}
		return nil, nil, errBlock
	}
	length, w := binary.Uvarint(block)
	n := length &^ markBits
	if w <= 0 || n > MaxPayload || n > uint64(len(block)-w) || w != uvarintLen(length) {
		return nil, nil, errBlock
	}
	end := w + int(n)
	payload, rest = block[w:end:end], block[end:]
	if marks := length & markBits; marks != 0 && marks != marksOf(payload) {
		return nil, nil, errBlock
	}
	return payload, rest, nil
}

// SkipPayloads returns the part of a block after its first n payloads.
func SkipPayloads(block []byte, n int) (rest []byte, err error) {
	rest, _, err = skipPayloads(block, n)
	return rest, err
}

// skipPayloads is SkipPayloads, and also returns the marks of the skipped payloads.
// Every replica runs it for every command, so it decodes short lengths itself.
func skipPayloads(block []byte, n int) (rest []byte, marks uint64, err error) {
	at, alike := skipAlike(block, n)
	for n -= alike; n > 0 && at < len(block); n-- {
		switch low := int(block[at]); {
		case low < 0x80:
			at += 1 + low
		case at+1 < len(block) && block[at+1] > 0 && block[at+1] < 0x80: // below MaxPayload, without marks
			at += 2 + low - 0x80 + int(block[at+1])<<7
		default:
			if _, rest, err = NextPayload(block[at:]); err != nil {
				return nil, 0, err
			}
			marks, at = marks|firstMarks(block[at:]), len(block)-len(rest)
		}
	}
	if n > 0 || at > len(block) {
		return nil, 0, errBlock
	}
	return block[at:], marks, nil
}

// skipAlike skips the leading payloads that are as long as the first one, at most n, and returns
// their size and number. Commands often have a fixed size. Their positions are then known in
// advance, so the processor need not wait for one length before it reads the next. It skips
// nothing if the first length has three bytes, because that may have marks.
func skipAlike(block []byte, n int) (at, skipped int) {
	first, rest, err := NextPayload(block)
	size := len(block) - len(rest)
	width := size - len(first) // of the length
	if err != nil || width > 2 {
		return 0, 0
	}
	low, high := block[0], block[width-1]
	for ; skipped < n && at+size <= len(block) && block[at] == low && block[at+width-1] == high; skipped++ {
		at += size
	}
	return at, skipped
}

// Value is the value of one instance: a sequence of encoded
// commands of at most MaxValue bytes. The empty Value is the no-op.
type Value []byte

// The kinds of items in a value. A new kind may be proposed only when all members know it (package
// internal/core/control). A process stops at a kind that it does not know.
const (
	kindRun    = 1
	kindOpen   = 2
	kindChange = 3
	kindSettle = 4
	kindRetain = 5
	kindBatch  = 6 // a run with a Batch, which precedes it so that the block ends the item
)

// ErrUnknownCommand is returned for a command of a later release.
var ErrUnknownCommand = errors.New("command of an unknown kind")

// ItemOverhead is the maximum number of bytes that AppendRun adds to a run's block.
const ItemOverhead = 1 + 2*binary.MaxVarintLen64 + 2*binary.MaxVarintLen32

// AppendRun appends a run of commands to v.
func (v Value) AppendRun(r Run) Value {
	if r.Atomic() {
		return appendRun(appendBatch(append(v, kindBatch), r), r)
	}
	return appendRun(append(v, kindRun), r)
}

// AppendOpen appends the command that opens a session to v.
func (v Value) AppendOpen(n Nonce) Value {
	v = append(v, kindOpen)
	return append(v, n[:]...)
}

// Item is one command, or one run of commands, in a value.
type Item struct {
	Open   bool // Nonce is set, Run is not
	Nonce  Nonce
	Run    Run
	Change *Change // if not nil, no other field is set
	Retain *Retain // the same

	marks uint64 // of the payloads of Run
}

// HasFragment reports whether an item that Value.Next returned has a fragment of a large value.
func (i *Item) HasFragment() bool { return i.marks&fragmentBit != 0 }

// Next splits the first item off v, which must not
// be empty. Runs and changes are checked completely.
func (v Value) Next() (Item, Value, error) {
	r := reader{rest: v}
	switch kind := r.u8(); {
	case r.failed:
	case kind == kindOpen:
		n := r.nonce()
		if !r.failed {
			return Item{Open: true, Nonce: n}, r.rest, nil
		}
	case kind == kindRun || kind == kindBatch:
		var run Run
		if kind == kindRun {
			run = r.run()
		} else {
			run = r.runInBatch()
		}
		if r.failed {
			break
		}
		marks, err := run.check()
		if err != nil {
			return Item{}, nil, err
		}
		return Item{Run: run, marks: marks}, r.rest, nil
	case kind == kindChange || kind == kindSettle:
		return r.changeItem(kind)
	case kind == kindRetain:
		return r.retainItem()
	default:
		return Item{}, nil, fmt.Errorf("value has a %w: %d", ErrUnknownCommand, kind)
	}
	return Item{}, nil, errors.New("value is cut short")
}

// changeItem splits off a membership change. These are rare, so Next leaves them to this function.
func (r *reader) changeItem(kind uint8) (Item, Value, error) {
	c := &Change{Settle: true}
	if kind == kindSettle {
		c.Epoch = r.u64()
	} else {
		c = r.change()
	}
	if r.failed {
		return Item{}, nil, errors.New("value is cut short")
	}
	if err := c.Check(); err != nil {
		return Item{}, nil, err
	}
	return Item{Change: c}, r.rest, nil
}

// marks returns the marks of all payloads in v, before its first malformed item.
func (v Value) marks() (marks uint64) {
	for len(v) > 0 {
		item, rest, err := v.Next()
		if err != nil {
			break
		}
		marks, v = marks|item.marks, rest
	}
	return marks
}

// check returns the first error in v, or nil.
func (v Value) check() error {
	if len(v) > MaxValue {
		return fmt.Errorf("value of %d bytes is over the limit of %d", len(v), MaxValue)
	}
	for rest := v; len(rest) > 0; {
		var err error
		if _, rest, err = rest.Next(); err != nil {
			return err
		}
	}
	return nil
}
