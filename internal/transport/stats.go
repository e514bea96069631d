package transport

import "sync/atomic"

// Stats holds counters since the transport was opened. Bytes are payload bytes.
type Stats struct {
	SentDatagrams     uint64
	SentBytes         uint64
	SendFailures      uint64 // datagrams refused by the network: loss at the sender
	LastSendError     error  // error of the last refused datagram; nil if none
	ReceivedDatagrams uint64
	ReceivedBytes     uint64
	Oversized         uint64 // dropped datagrams that exceed the limit for all members
	Overflowed        uint64 // datagrams lost because the receive buffer was full
	ReceiveErrors     uint64 // temporary errors while receiving

	// Datagrams refused by a sealed transport; see package sealed.
	Unauthentic uint64 // altered, forged, not sealed, or sealed with another key
	Stale       uint64 // authentic, but its time differs too much from the local clock
	Replayed    uint64 // authentic, but received before
	Crowded     uint64 // authentic, but from a new sender while the table of senders is full
}

// Counters collects Stats. It is safe for concurrent use. The zero value is ready to use.
type Counters struct {
	sentDatagrams, sentBytes, sendFailures atomic.Uint64
	receivedDatagrams, receivedBytes       atomic.Uint64
	oversized, overflowed, receiveErrors   atomic.Uint64
	lastSendError                          atomic.Pointer[error]
}

// Sent counts sent datagrams and their total size in bytes.
func (c *Counters) Sent(datagrams, bytes int) {
	c.sentDatagrams.Add(uint64(datagrams))
	c.sentBytes.Add(uint64(bytes))
}

// SendFailed counts datagrams that the network refused with err.
func (c *Counters) SendFailed(datagrams int, err error) {
	c.sendFailures.Add(uint64(datagrams))
	c.lastSendError.Store(&err)
}

// Received counts received datagrams and their total size in bytes.
func (c *Counters) Received(datagrams, bytes int) {
	c.receivedDatagrams.Add(uint64(datagrams))
	c.receivedBytes.Add(uint64(bytes))
}

// ReceivedAll counts received datagrams.
func (c *Counters) ReceivedAll(datagrams []Datagram) {
	bytes := 0
	for _, d := range datagrams {
		bytes += len(d.Data)
	}
	c.Received(len(datagrams), bytes)
}

// Oversized counts datagrams dropped because of their size.
func (c *Counters) Oversized(datagrams int) { c.oversized.Add(uint64(datagrams)) }

// Overflowed counts datagrams lost because the receive buffer was full.
func (c *Counters) Overflowed(datagrams int) { c.overflowed.Add(uint64(datagrams)) }

// ReceiveError counts a temporary error while receiving.
func (c *Counters) ReceiveError() { c.receiveErrors.Add(1) }

// Snapshot returns the current counters. They are read one after another, so they may
// be inconsistent under traffic.
func (c *Counters) Snapshot() Stats {
	s := Stats{
		SentDatagrams:     c.sentDatagrams.Load(),
		SentBytes:         c.sentBytes.Load(),
		SendFailures:      c.sendFailures.Load(),
		ReceivedDatagrams: c.receivedDatagrams.Load(),
		ReceivedBytes:     c.receivedBytes.Load(),
		Oversized:         c.oversized.Load(),
		Overflowed:        c.overflowed.Load(),
		ReceiveErrors:     c.receiveErrors.Load(),
	}
	if err := c.lastSendError.Load(); err != nil {
		s.LastSendError = *err
	}
	return s
}
