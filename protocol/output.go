package protocol

// Send is a message to a group or to a single process. On a
// network that only has groups, the other members receive it too.
type Send struct {
	To   Group
	Only Peer // zero: all of To
	Msg  Message
}

// Output collects what one or more steps of the cores request. The
// node loop carries it out and starts the next step with a new Output.
type Output struct {
	Now     []Send     // may be sent immediately
	Records []Record   // to append to the log, in this order
	held    []Send     // may be sent once Records and all earlier records are durable
	Decided []Decision // newly decided, strictly in instance order
	Fatal   error      // the core cannot continue: the process must stop with this error
}

// Send queues m for immediate sending.
func (o *Output) Send(to Group, m Message) { o.Now = append(o.Now, Send{To: to, Msg: m}) }

// SendTo queues m for immediate sending to one process.
func (o *Output) SendTo(p Peer, m Message) {
	o.Now = append(o.Now, Send{To: GroupOf(p.Role), Only: p, Msg: m})
}

// Persist adds records, and messages that may be sent only after these
// and all earlier records are durable (rule 1). Without records, the
// messages wait for the records already in flight to the disk.
func (o *Output) Persist(records []Record, then ...Send) {
	o.Records = append(o.Records, records...)
	o.held = append(o.held, then...)
}

// PersistOne is Persist for one record, which may be nil, and one message.
func (o *Output) PersistOne(rec Record, to Group, m Message) {
	if rec != nil {
		o.Records = append(o.Records, rec)
	}
	o.held = append(o.held, Send{To: to, Msg: m})
}

// LastHeld returns the last held message, or nil if there is none.
// An acceptor extends its last Accepted instead of sending another.
func (o *Output) LastHeld() Message {
	if len(o.held) == 0 {
		return nil
	}
	return o.held[len(o.held)-1].Msg
}

// Fail stops the process with err. Only the first error is kept.
func (o *Output) Fail(err error) {
	if o.Fatal == nil {
		o.Fatal = err
	}
}

// TakeHeld removes and returns the held messages, so that they can be queued with their records.
func (o *Output) TakeHeld() Held {
	h := Held{sends: o.held}
	o.held = nil
	return h
}

// Held contains messages that wait for the disk.
type Held struct{ sends []Send }

// Empty reports whether h contains no messages.
func (h Held) Empty() bool { return len(h.sends) == 0 }

// Len returns the number of messages in h.
func (h Held) Len() int { return len(h.sends) }

// Join appends the messages of g to h.
func (h *Held) Join(g Held) { h.sends = append(h.sends, g.sends...) }

// Release removes and returns the messages for sending. The caller must
// know that their records, and all earlier ones, are durable (rule 1).
func (h *Held) Release() []Send {
	sends := h.sends
	h.sends = nil
	return sends
}

// Effects describes what applying one decided value changed, as far
// as clients must be informed or the leader's state depends on it.
type Effects struct {
	Opened   []Opened    // sessions opened, including those opened again with the same nonce
	Advanced []Ack       // sessions whose last applied seq is now Through
	Skipped  []Ack       // sessions with out-of-order commands; Through is unchanged
	Expired  []SessionID // unknown sessions that commands were submitted for
	Members  bool        // the membership has changed
	Retained bool        // a Retain was applied that a user has requested, or the first atomic batch
	Unknown  error       // an ErrUnknownCommand: the process must stop, because its list may differ from now on
}

// Reset clears e for the next value.
func (e *Effects) Reset() {
	e.Opened, e.Advanced, e.Skipped, e.Expired = e.Opened[:0], e.Advanced[:0], e.Skipped[:0], e.Expired[:0]
	e.Members, e.Retained, e.Unknown = false, false, nil
}
