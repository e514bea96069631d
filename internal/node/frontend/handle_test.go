package frontend

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"testing"

	"paxos/list"
	"paxos/protocol"
)

// skipToSession makes id the next session of the list, as if all lower ones had been opened.
func (d *testFrontend) skipToSession(id protocol.SessionID) {
	const nextIDAt = 24
	head := d.list.AppendHead(nil)
	binary.LittleEndian.PutUint64(head[nextIDAt:], uint64(id))
	sumAt := len(head) - crc32.Size
	binary.LittleEndian.PutUint32(head[sumAt:], crc32.Checksum(head[:sumAt], crc32.MakeTable(crc32.Castagnoli)))
	restored, err := list.RestoreState(head, list.Options{})
	if err != nil {
		d.t.Fatal(err)
	}
	*d.list = *restored
}

func (d *testFrontend) openSession(n protocol.Nonce) protocol.SessionID {
	c := NewCall(nil)
	d.Open(d.now, n, c)
	d.decideAll()
	return c.Session
}

// appendIn appends one value in a session, and returns the error.
func (d *testFrontend) appendIn(handle protocol.SessionID, seq protocol.Seq) error {
	c := NewCall(texts("x"))
	d.AppendIn(d.now, handle, seq, c)
	d.decideAll()
	if !answered(c) {
		d.passBarrier()
	}
	return c.Err
}

func TestEveryHandleFitsADouble(t *testing.T) {
	for _, id := range []protocol.SessionID{1, 1<<21 - 1, 1 << 21, 1<<21 + 1, 1 << 32, 1 << 62} {
		d := newTestFrontend(t)
		d.skipToSession(id)
		handle := d.openSession(protocol.Nonce{255, 255, 255, 255})
		if err := d.appendIn(handle, 1); err != nil || handle == 0 || handle >= 1<<53 || d.list.Length() != 1 {
			t.Errorf("session %d has the handle %d, whose append returns %v", id, handle, err)
		}
	}
}

func TestTheHandlesOfEarlierReleasesKeepWorking(t *testing.T) {
	for _, id := range []protocol.SessionID{7, 1<<21 + 7} {
		d := newTestFrontend(t)
		d.skipToSession(id)
		handle := d.openSession(protocol.Nonce{1, 2, 3, 4})
		err := errors.Join(d.appendIn(id<<32|0x04030201, 1), d.appendIn(handle, 1), d.appendIn(handle, 2))
		if err != nil || d.list.Length() != 2 {
			t.Errorf("session %d: %v, %d entries", id, err, d.list.Length())
		}
	}
}

// Nonces that count up begin with the same bytes.
func TestSessionsWithSimilarNoncesAndIDsStayApart(t *testing.T) {
	d := newTestFrontend(t)
	for n := range byte(3) {
		d.skipToSession(protocol.SessionID(n)<<21 + 7)
		if err := d.appendIn(d.openSession(protocol.Nonce{15: n}), 1); err != nil || d.list.Length() != uint64(n)+1 {
			t.Fatalf("session number %d: %v, %d entries", n, err, d.list.Length())
		}
	}
}

func TestTheHandleOfAnEvictedSessionDoesNotEnterALaterOneWithItsNonce(t *testing.T) {
	evicted, later := newTestFrontend(t), newTestFrontend(t)
	evicted.skipToSession(1<<21 + 7)
	later.skipToSession(2<<21 + 7)
	later.openSession(protocol.Nonce{9})
	if err := later.appendIn(evicted.openSession(protocol.Nonce{9}), 1); !errors.Is(err, ErrExpired) {
		t.Errorf("%v, want ErrExpired", err)
	}
}

func TestOnlyACallThatWasNotSentReportsThatWithAnExpiredSession(t *testing.T) {
	d := newTestFrontend(t)
	handle := d.openSession(protocol.Nonce{100})
	inFlight := NewCall(texts("x"))
	d.AppendIn(d.now, handle, 1, inFlight)
	late := d.sent()
	for n := range protocol.MaxSessions {
		d.openSession(protocol.Nonce{101, byte(n), byte(n >> 8)})
	}
	d.decide(late...)
	if !errors.Is(inFlight.Err, ErrExpired) || IsUnsent(inFlight.Err) {
		t.Errorf("in flight: %v, unsent: %v", inFlight.Err, IsUnsent(inFlight.Err))
	}
	if err := d.appendIn(handle, 1); !errors.Is(err, ErrExpired) || !IsUnsent(err) {
		t.Errorf("afterwards: %v, unsent: %v", err, IsUnsent(err))
	}
}
