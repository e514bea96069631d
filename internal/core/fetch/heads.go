package fetch

import (
	"bytes"
	"time"

	"paxos/protocol"
)

// HeadCache keeps the heads that peers are fetching: a transfer takes many requests,
// and each must see the same head although new checkpoints are written. It has two
// entries, to limit memory. While both are in use, another peer that starts a transfer
// gets the newer one: a head that is a few checkpoints old is still valid, while
// replacing one would make its peer start again, and in turn replace another.
type HeadCache struct{ entries [2]cachedHead }

type cachedHead struct {
	number      uint64 // 0: empty
	data        []byte
	since, used protocol.Time
}

const (
	// HeadIdle is how long after its last request a head is still in use:
	// a peer that receives nothing for that long stops the transfer.
	HeadIdle = 2 * time.Second
	// headAge is how long a head is protected from replacement, so
	// that peers that no longer need it cannot keep it permanently.
	headAge = 10 * time.Second
)

func (e *cachedHead) busy(now protocol.Time) bool {
	return e.number != 0 && now.Sub(e.used) < HeadIdle && now.Sub(e.since) < headAge
}

// Get returns the head with the given number, or no data if it is gone and the
// peer must start again. For number 0, it returns the newest head, or a cached one
// if there is no space. A head may change although its number does not: images are
// registered without a checkpoint, and those in the old trailer may be dropped. A
// peer that is fetching the old head then sees another checksum, and starts again.
func (c *HeadCache) Get(newest func() (protocol.Instance, []byte, error), number uint64, now protocol.Time) (uint64, []byte, error) {
	e := c.find(number)
	if number == 0 {
		applied, data, err := newest()
		if err != nil || data == nil || applied == 0 {
			return 0, nil, err
		}
		head := cachedHead{number: uint64(applied), data: data, since: now}
		if e = c.find(head.number); e == nil {
			e = c.admit(head, now)
		} else if !bytes.Equal(e.data, data) {
			*e = head
		}
	}
	if e == nil {
		return number, nil, nil
	}
	e.used = now
	return e.number, e.data, nil
}

func (c *HeadCache) find(number uint64) *cachedHead {
	for i := range c.entries {
		if c.entries[i].number == number {
			return &c.entries[i]
		}
	}
	return nil
}

// admit replaces an entry that is not in use. If all
// are in use, it returns the newest of them instead.
func (c *HeadCache) admit(head cachedHead, now protocol.Time) *cachedHead {
	older, newer := &c.entries[0], &c.entries[1]
	if newer.used < older.used {
		older, newer = newer, older
	}
	switch {
	case !older.busy(now):
		*older = head
		return older
	case !newer.busy(now):
		*newer = head
		return newer
	case older.number > newer.number:
		return older
	}
	return newer
}
