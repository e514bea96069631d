package storage

import (
	"fmt"

	"paxos/internal/folder/datadir"
	"paxos/protocol"
	"paxos/storage/kv"
)

// This file is for tools that read a store's folder without opening the store (see package
// inspect).

// StateRecord is the state record of a checkpoint: everything except the
// votes, the head and the chunks.
type StateRecord struct {
	Covers     Position // position in the log where replay starts
	Promised   protocol.Ballot
	Round      uint64
	Applied    protocol.Instance
	HeadBytes  uint64
	ChunkCount uint64 // the head needs the chunks below this number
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
		Covers: st.Covers, Promised: st.Promised, Round: st.Round, Applied: st.Applied,
		HeadBytes: st.HeadLen, ChunkCount: st.ChunkCount, Pins: st.bindings, Recovering: st.recovering, state: st,
	}, nil
}

// FirstNeeded returns the first segment of the log without which Open refuses the store whose database tx reads.
func (s *StateRecord) FirstNeeded(tx kv.Tx) (uint64, error) {
	var front logFront
	err := front.open(tx, &storeFiles{dbPath: datadir.Database})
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
