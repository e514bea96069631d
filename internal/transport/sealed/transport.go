package sealed

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/transport"
	"paxos/protocol"
)

// Default and maximum of Options.Tolerance.
const (
	DefaultTolerance = time.Minute
	MaxTolerance     = 24 * time.Hour
)

// Options configures a sealed transport.
type Options struct {
	Secret  Secret
	Cluster protocol.ClusterID
	// Tolerance is the maximum difference between the time in a datagram and the local clock, in
	// both directions. It must cover the clock difference between hosts and the network delay. It
	// is in whole seconds, from 1 s to MaxTolerance; 0 means DefaultTolerance.
	Tolerance time.Duration
}

// sealBytes is the size of the buffer for sealed datagrams, unless a datagram can be larger.
const sealBytes = 128 << 10

// errTooLarge is recorded when a datagram with its trailer exceeds MaxDatagram.
var errTooLarge = errors.New("sealed: datagram too large to seal")

// Transport is a sealed transport. It implements transport.Transport.
type Transport struct {
	inner transport.Transport
	now   func() time.Time

	sending sync.Mutex // concurrent calls must not reuse a nonce
	sealer  *sealer
	buffer  []byte
	sealed  []transport.Datagram

	opener *opener // used only by Receive

	counters transport.Counters // what is too large to seal, and what is received and not refused
	refused  [verdicts]atomic.Uint64
}

var _ transport.Transport = (*Transport)(nil)

// Wrap returns a transport that seals datagrams sent through inner and verifies received ones.
// The caller must not use inner afterwards. Close closes it.
func Wrap(inner transport.Transport, o Options) (*Transport, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	sending, err := newKeyring(o.Secret, o.Cluster)
	if err != nil {
		return nil, err
	}
	receiving, err := newKeyring(o.Secret, o.Cluster)
	if err != nil {
		return nil, err
	}
	t := &Transport{inner: inner, now: time.Now, sealer: newSealer(sending)}
	t.buffer = make([]byte, 0, max(sealBytes, inner.MaxDatagram()))
	t.opener = &opener{
		keys: receiving, senders: newSenders(maxSenders), tolerance: int64(o.Tolerance / time.Second), self: t.sealer.self.Load,
	}
	return t, nil
}

func (o *Options) check() error {
	if err := o.Secret.check(); err != nil {
		return fmt.Errorf("sealed: the key %w", err)
	}
	o.Tolerance = cmp.Or(o.Tolerance, DefaultTolerance)
	if o.Tolerance < time.Second || o.Tolerance > MaxTolerance || o.Tolerance%time.Second != 0 {
		return fmt.Errorf("sealed: tolerance %v: must be whole seconds, 1 s to %v", o.Tolerance, MaxTolerance)
	}
	return nil
}

// Unwrap returns the inner transport, for [transport.AsUnicast].
func (t *Transport) Unwrap() transport.Transport { return t.inner }

// clock returns the current time for stamps.
func (t *Transport) clock() uint32 { return uint32(t.now().Unix()) }

// Send implements transport.Transport. The maximum size of a datagram is MaxDatagram minus
// Trailer. A larger one is dropped and counted as a send failure.
func (t *Transport) Send(out []transport.Datagram) {
	t.sending.Lock()
	defer t.sending.Unlock()
	now := t.clock()
	for len(out) > 0 {
		n := t.seal(out, now)
		t.inner.Send(t.sealed)
		out = out[n:]
	}
	clear(t.sealed)
}

// seal seals as many datagrams of out as fit into the buffer, at least one, and returns their
// number. The buffer must not be reallocated, because t.sealed refers to it.
func (t *Transport) seal(out []transport.Datagram, now uint32) int {
	t.buffer, t.sealed = t.buffer[:0], t.sealed[:0]
	for i, d := range out {
		size := len(d.Data) + Trailer
		if size > t.inner.MaxDatagram() {
			t.counters.SendFailed(1, errTooLarge)
			continue
		}
		start := len(t.buffer)
		if start+size > cap(t.buffer) {
			return i
		}
		t.buffer = t.sealer.seal(t.buffer, d.Group, now, d.Data)
		d.Data = t.buffer[start:]
		t.sealed = append(t.sealed, d)
	}
	return len(out)
}

// Receive implements transport.Transport. It may return without a datagram or a Wake if all
// received datagrams were refused. Waiting for more could miss a Wake that arrived with them.
func (t *Transport) Receive(into []transport.Datagram) ([]transport.Datagram, error) {
	before := len(into)
	got, err := t.inner.Receive(into)
	if len(got) == before {
		return got, err
	}
	now, kept := t.clock(), got[:before]
	for _, d := range got[before:] {
		payload, v := t.opener.open(d.Group, now, d.Data)
		if v != admitted {
			t.refused[v].Add(1)
			continue
		}
		d.Data = payload
		kept = append(kept, d)
	}
	clear(got[len(kept):])
	t.counters.ReceivedAll(kept[before:])
	return kept, err
}

// Wake implements transport.Transport.
func (t *Transport) Wake() { t.inner.Wake() }

// WakeAt implements transport.Transport.
func (t *Transport) WakeAt(at time.Time) { t.inner.WakeAt(at) }

// MaxDatagram implements transport.Transport. It returns the limit of the inner transport, which
// includes the Trailer. messages.SizesFor reserves space for a trailer even in clusters without a
// key, so that the maximum size of a command does not depend on the key.
func (t *Transport) MaxDatagram() int { return t.inner.MaxDatagram() }

// Window implements transport.Transport.
func (t *Transport) Window() int { return t.inner.Window() }

// Stats implements transport.Transport. Bytes do not include trailers. Refused
// datagrams do not count as received.
func (t *Transport) Stats() transport.Stats {
	s, own := t.inner.Stats(), t.counters.Snapshot()
	s.SentBytes -= min(s.SentBytes, Trailer*s.SentDatagrams) // not read at the same time
	s.SendFailures += own.SendFailures
	s.LastSendError = cmp.Or(s.LastSendError, own.LastSendError)
	s.ReceivedDatagrams, s.ReceivedBytes = own.ReceivedDatagrams, own.ReceivedBytes
	s.Unauthentic = t.refused[unauthentic].Load()
	s.Stale = t.refused[stale].Load()
	s.Replayed = t.refused[replayed].Load()
	s.Crowded = t.refused[tableFull].Load()
	return s
}

// Close implements transport.Transport.
func (t *Transport) Close() error { return t.inner.Close() }
