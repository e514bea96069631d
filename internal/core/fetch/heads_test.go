package fetch

import (
	"testing"
	"time"

	"paxos/protocol"
)

// newestHead is a store whose newest head is of the given instance.
type newestHead protocol.Instance

func (s newestHead) Head() (protocol.Instance, []byte, error) {
	return protocol.Instance(s), []byte{byte(s)}, nil
}

// ask requests a head, or the newest one if number is 0, from a store whose newest
// head is newest. It returns the head's number, or 0 if there is no such head.
func (c *HeadCache) ask(t *testing.T, ms int, newest newestHead, number uint64) uint64 {
	t.Helper()
	got, data, err := c.Get(newest.Head, number, protocol.Time(0).Add(time.Duration(ms)*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	if data != nil && data[0] != byte(got) {
		t.Fatalf("head %d with the bytes of %d", got, data[0])
	}
	if data == nil {
		return 0
	}
	return got
}

func (c *HeadCache) expect(t *testing.T, ms int, newest newestHead, number, want uint64) {
	t.Helper()
	if got := c.ask(t, ms, newest, number); got != want {
		t.Fatalf("at %d ms: requested head %d, got %d, want %d", ms, number, got, want)
	}
}

// The newest head is cached only once, regardless of its slot.
func TestAHeadIsCachedOnce(t *testing.T) {
	var c HeadCache
	idle := int(HeadIdle / time.Millisecond)
	c.expect(t, 0, 1, 0, 1)
	c.expect(t, 1, 2, 0, 2)
	c.expect(t, idle, 3, 0, 3)
	c.expect(t, idle, 3, 0, 3)
	c.expect(t, idle, 3, 2, 2) // still cached
	c.expect(t, idle, 3, 1, 0)
}

// Three peers fetch heads while checkpoints continue. Each peer can
// fetch the whole head that it started with, and memory stays bounded.
func TestPeersDoNotTakeEachOthersHeadsAway(t *testing.T) {
	var c HeadCache
	heads := make([]uint64, 3)
	for ms := range 3000 {
		newest, peer := newestHead(1+ms), ms%3
		if heads[peer] == 0 {
			heads[peer] = c.ask(t, ms, newest, 0)
			continue
		}
		c.expect(t, ms, newest, heads[peer], heads[peer])
	}
}

// A peer that asks while all cached heads are in use gets the newest of them.
func TestTheNewestHeadInUseIsShared(t *testing.T) {
	var c HeadCache
	c.expect(t, 0, 1, 0, 1)
	c.expect(t, 1, 2, 0, 2)
	c.expect(t, 2, 3, 0, 2)
	c.expect(t, 3, 3, 1, 1) // the older one, used last
	c.expect(t, 4, 3, 0, 2)
}

// A head that is no longer requested is replaced by a newer one.
func TestAnIdleHeadMakesRoom(t *testing.T) {
	var c HeadCache
	idle := int(HeadIdle / time.Millisecond)
	c.expect(t, 0, 1, 0, 1)
	c.expect(t, 1, 2, 0, 2)
	c.expect(t, idle, 3, 1, 1)
	c.expect(t, idle, 3, 0, 2)
	c.expect(t, 2*idle-1, 3, 1, 1)
	c.expect(t, 2*idle, 3, 0, 3)
	c.expect(t, 2*idle, 3, 2, 0)
}

// A head that is requested continuously is also replaced.
// Peers may be ahead of it and find it outdated each time.
func TestAHeadDoesNotStayForEver(t *testing.T) {
	var c HeadCache
	idle, age := int(HeadIdle/time.Millisecond), int(headAge/time.Millisecond)
	for ms := 0; ms < age; ms += idle / 2 {
		c.expect(t, ms, 1, 0, 1)
	}
	c.expect(t, age-1, 2, 0, 2)
	c.expect(t, age, 2, 1, 1)
	c.expect(t, age, 3, 0, 3)
	c.expect(t, age, 3, 2, 2)
	c.expect(t, age, 3, 1, 0)
}

func TestAChangedHeadReplacesTheCachedOneWithItsNumber(t *testing.T) {
	var c HeadCache
	for version := range byte(3) {
		newest := func() (protocol.Instance, []byte, error) { return 7, []byte{version}, nil }
		if _, data, _ := c.Get(newest, 0, protocol.Time(version)); data[0] != version {
			t.Fatalf("version %d of the head, want %d", data[0], version)
		}
	}
	if c.entries[1].number != 0 {
		t.Error("one head is cached twice")
	}
}
