package list

import (
	"fmt"
	"slices"

	"paxos/protocol"
)

// model is the reference model of State. It applies
// command by command, and never drops or shares anything.
type model struct {
	limit    int
	uses     int
	opened   uint64
	list     []string
	sessions []*modelSession // the open ones, in the order they were opened
}

type modelSession struct {
	id    protocol.SessionID
	nonce protocol.Nonce
	used  int
	where []uint64 // index in the list of command seq 1, 2, ...
}

func (t *model) find(match func(*modelSession) bool) *modelSession {
	if i := slices.IndexFunc(t.sessions, match); i >= 0 {
		return t.sessions[i]
	}
	return nil
}

func (t *model) byID(id protocol.SessionID) *modelSession {
	return t.find(func(s *modelSession) bool { return s.id == id })
}

func (t *model) use(s *modelSession) { t.uses++; s.used = t.uses }

func (t *model) open(n protocol.Nonce, e *protocol.Effects) {
	s := t.find(func(s *modelSession) bool { return s.nonce == n })
	if s == nil {
		if len(t.sessions) == t.limit {
			oldest := slices.MinFunc(t.sessions, func(a, b *modelSession) int { return a.used - b.used })
			t.sessions = slices.DeleteFunc(t.sessions, func(s *modelSession) bool { return s == oldest })
		}
		t.opened++
		s = &modelSession{id: protocol.SessionID(t.opened), nonce: n}
		t.sessions = append(t.sessions, s)
	}
	t.use(s)
	e.Opened = append(e.Opened, protocol.Opened{Nonce: n, Session: s.id})
}

func (t *model) run(r protocol.Run, e *protocol.Effects) {
	s := t.byID(r.Session)
	if s == nil {
		e.Expired = slices.Compact(append(e.Expired, r.Session))
		return
	}
	before := len(s.where)
	payloads := unpack(r.Block)
	for i, p := range payloads {
		if seq := r.First + protocol.Seq(i); seq == protocol.Seq(len(s.where))+1 {
			s.where = append(s.where, uint64(len(t.list)))
			t.list = append(t.list, p)
		}
	}
	ack := protocol.Ack{Session: s.id, Through: protocol.Seq(len(s.where))}
	if len(s.where) == before {
		e.Skipped = renew(e.Skipped, ack)
		return
	}
	t.use(s)
	e.Advanced = renew(e.Advanced, ack)
}

func renew(acks []protocol.Ack, a protocol.Ack) []protocol.Ack {
	if n := len(acks); n > 0 && acks[n-1].Session == a.Session {
		acks = acks[:n-1]
	}
	return append(acks, a)
}

// apply applies items up to the first malformed one.
func (t *model) apply(v protocol.Value, e *protocol.Effects) {
	for len(v) > 0 {
		item, rest, err := v.Next()
		if err != nil {
			return
		}
		switch {
		case item.Open:
			t.open(item.Nonce, e)
		case item.Change != nil: // tested in members_test.go
		default:
			t.run(item.Run, e)
		}
		v = rest
	}
}

func unpack(block []byte) (payloads []string) {
	for len(block) > 0 {
		payload, rest, err := protocol.NextPayload(block)
		if err != nil {
			panic(err)
		}
		payloads, block = append(payloads, string(payload)), rest
	}
	return payloads
}

// nonceOf returns a nonce that contains n.
func nonceOf(n int) (nonce protocol.Nonce) {
	copy(nonce[:], fmt.Sprintf("client %d", n))
	return nonce
}

// runOf returns a run of count commands whose payloads contain the session and sequence number.
func runOf(id protocol.SessionID, first protocol.Seq, count int) protocol.Run {
	r := protocol.Run{Session: id, First: first, Count: count}
	for i := range count {
		r.Block = protocol.AppendPayload(r.Block, fmt.Appendf(nil, "%d/%d", id, first+protocol.Seq(i)))
	}
	return r
}

// value returns a value of nonces (opens), runs and changes.
func value(items ...any) (v protocol.Value) {
	for _, item := range items {
		switch item := item.(type) {
		case protocol.Nonce:
			v = v.AppendOpen(item)
		case protocol.Run:
			v = v.AppendRun(item)
		case *protocol.Change:
			v = v.AppendChange(item)
		case *protocol.Retain:
			v = v.AppendRetain(item)
		case string: // raw bytes
			v = append(v, item...)
		}
	}
	return v
}

// apply applies a value as the next instance and returns its effects.
func apply(s *State, items ...any) protocol.Effects {
	var e protocol.Effects
	s.Apply(s.Applied()+1, value(items...), &e)
	return e
}

// contents returns the entries from an index on as text.
func contents(s *State, from uint64, older ChunkSource) (list []string, err error) {
	err = s.View().Read(from, older, func(first uint64, count int, block []byte) error {
		if want := from + uint64(len(list)); first != want {
			return fmt.Errorf("block from %d, want %d", first, want)
		}
		payloads := unpack(block)
		if len(payloads) != count {
			return fmt.Errorf("block of %d payloads has the count %d", len(payloads), count)
		}
		list = append(list, payloads...)
		return nil
	})
	return list, err
}

// memoryChunks is a ChunkSource in memory.
type memoryChunks map[uint64][]byte

func (m memoryChunks) Chunk(n uint64) ([]byte, error) {
	if c, ok := m[n]; ok {
		return c, nil
	}
	return nil, fmt.Errorf("chunk %d not found", n)
}

// checkpoint moves all closed chunks of s to m.
func (m memoryChunks) checkpoint(s *State) {
	for _, c := range s.TakeClosed() {
		m[c.Number] = EncodeChunk(nil, c.Raw)
	}
	s.Checkpointed(s.Length() / protocol.ChunkEntries)
}
