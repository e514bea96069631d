package storage

import (
	"encoding/binary"
	"fmt"

	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/wal"
)

// This file is for tools that read a store's folder without opening the store (see package
// inspect).

// DecodeNumberKey decodes a key made by NumberKey.
func DecodeNumberKey(key []byte) (uint64, error) {
	if len(key) != 8 {
		return 0, fmt.Errorf("key %x of %d bytes, not 8", key, len(key))
	}
	return binary.BigEndian.Uint64(key), nil
}

// StateRecord is the state record of a checkpoint: everything except the
// votes, the head and the chunks.
type StateRecord struct {
	Covers     Position // position in the log where replay starts
	Promised   protocol.Ballot
	Round      uint64
	Applied    protocol.Instance
	HasHead    bool
	HeadBytes  uint64
	ChunkCount uint64 // the head needs the chunks below this number
	Votes      uint32 // number of votes in the database
	Pins       []protocol.StoreBinding
	Recovering bool // see Restored

	state state
}

// DecodeStateRecord decodes the value of the key "state".
func DecodeStateRecord(value []byte) (StateRecord, error) {
	st, err := decodeState(value)
	if err != nil {
		return StateRecord{}, err
	}
	return StateRecord{
		Covers: st.Covers, Promised: st.Promised, Round: st.Round, Applied: st.Applied, HasHead: st.HasHead,
		HeadBytes: st.HeadLen, ChunkCount: st.ChunkCount, Votes: st.Votes, Pins: st.bindings, Recovering: st.recovering, state: st,
	}, nil
}

// FirstNeeded returns the first segment of the log without which Open refuses the store whose database tx reads.
func (s *StateRecord) FirstNeeded(tx kv.Tx) (uint64, error) {
	var front logFront
	err := front.open(tx, &storeFiles{dbPath: DatabaseName})
	return front.firstNeeded(s.Covers), err
}

// CheckHead compares a head, or nil for none, with the length and checksum in the checkpoint.
func (s *StateRecord) CheckHead(head []byte) error { return s.state.checkHead(head) }

// VoteCount counts the votes in a database and computes their checksum.
type VoteCount struct{ found state }

// Add adds a vote. Votes must be added in the order of their keys.
func (c *VoteCount) Add(key, value []byte) { c.found.addVote(key, value) }

// Check returns an error if the votes are not exactly those of the checkpoint.
func (c *VoteCount) Check(s *StateRecord) error {
	if !c.found.sameVotes(&s.state) {
		return fmt.Errorf("%d votes instead of the %d of the checkpoint, or others", c.found.Votes, s.state.Votes)
	}
	return nil
}

// Replay combines a checkpoint and the records of the log into one state, as Open does.
type Replay struct{ r *replayedState }

// NewReplay returns a Replay that starts with the state of a checkpoint.
func NewReplay(s StateRecord, head []byte) Replay {
	r := newReplayedState()
	r.checkpoint(s.state, head)
	return Replay{r}
}

// Vote adds a vote of the checkpoint.
func (r Replay) Vote(v protocol.Vote) error { return r.r.vote(v) }

// Record adds a record of the log. Errors match ErrCorrupt or ErrForeign.
func (r Replay) Record(at Position, typ uint8, payload []byte) error {
	return r.r.record(at, typ, payload)
}

// Done returns the resulting state.
func (r Replay) Done(log wal.Report) Restored { return r.r.done(log) }

// PieceCount counts the pieces of images and computes their checksums, in any order.
type PieceCount struct{ found map[uint32]Image }

// Add adds a piece and its key.
func (c *PieceCount) Add(key, value []byte) error {
	n, err := DecodeNumberKey(key)
	if err != nil || IsDigestsKey(key) {
		return err
	}
	if c.found == nil {
		c.found = map[uint32]Image{}
	}
	i := c.found[uint32(n>>32)]
	i.Pieces++
	i.Sum += pieceSum(Piece{Number: uint32(n), Data: value})
	c.found[uint32(n>>32)] = i
	return nil
}

// Check returns an error if the pieces are not exactly those of the named images.
func (c *PieceCount) Check(named Images) error {
	for _, i := range []Image{named.Newest, named.Before} {
		if found := c.found[i.Generation]; i.Generation != 0 && (found.Pieces != i.Pieces || found.Sum != i.Sum) {
			return fmt.Errorf("image %d of the first %d entries has %d pieces instead of %d, or others", i.Generation, i.Index, found.Pieces, i.Pieces)
		}
	}
	return nil
}
