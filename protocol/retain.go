package protocol

import "errors"

// Retention is a policy that limits what a list retains. A value is
// trimmed as soon as one limit requires that. A zero field sets no limit.
type Retention struct {
	MaxBytes      uint64 // of the retained entries, as in a block
	MaxEntries    uint64 // retained values
	MaxAgeSeconds uint64 // at most MaxAgeSeconds
}

// MaxAgeSeconds is the highest age in a Retention, about 100 years.
const MaxAgeSeconds = 100 * 365 * 24 * 3600

// Retain is the command that trims the front of a list, or sets its policy, and the message that
// submits it to the proposers. Applying it twice has no further effect; see list.Front.
type Retain struct {
	// Epoch is the number of the policy that the command sets or follows. A command for
	// another policy than the next or the current one is skipped. 0: it depends on none.
	Epoch  uint64
	Policy *Retention // nil: the policy stays
	Before uint64     // the values below this index are trimmed
	Clock  uint64     // the leader's time, in milliseconds
	Fence  uint64     // the new list.Front.Fence
	Floor  uint64     // the new list.Front.Floor, as far as the previous fence allows
}

// Requested reports whether the command comes from a user, and not from a policy.
func (m *Retain) Requested() bool { return m.Policy != nil || m.Epoch == 0 && m.Before > 0 }

// Type implements Message.
func (*Retain) Type() MessageType { return TypeRetain }

func (m *Retain) appendBody(b []byte) []byte {
	for _, n := range []uint64{m.Epoch, m.Before, m.Clock, m.Fence, m.Floor} {
		b = appendUv(b, n)
	}
	if b = appendBool(b, m.Policy != nil); m.Policy == nil {
		return b
	}
	return appendUv(appendUv(appendUv(b, m.Policy.MaxBytes), m.Policy.MaxEntries), m.Policy.MaxAgeSeconds)
}

func (m *Retain) decodeBody(r *reader) {
	*m = Retain{Epoch: r.uvarint(), Before: r.uvarint(), Clock: r.uvarint(), Fence: r.uvarint(), Floor: r.uvarint()}
	if r.bool() {
		m.Policy = &Retention{MaxBytes: r.uvarint(), MaxEntries: r.uvarint(), MaxAgeSeconds: r.uvarint()}
	}
}

func (m *Retain) valid() bool {
	return m.Policy == nil || m.Epoch > 0 && m.Policy.MaxAgeSeconds <= MaxAgeSeconds
}

// AppendRetain appends a Retain to v.
func (v Value) AppendRetain(m *Retain) Value { return m.appendBody(append(v, kindRetain)) }

// retainItem splits off a Retain.
func (r *reader) retainItem() (Item, Value, error) {
	m := new(Retain)
	if m.decodeBody(r); r.failed || !m.valid() {
		return Item{}, nil, errors.New("value has a malformed command to trim")
	}
	return Item{Retain: m}, r.rest, nil
}
