package sim

import (
	"testing"

	"paxos/internal/core/control"
	"paxos/protocol"
)

func TestTheHashCoversControlMessagesButNotCompressedBytes(t *testing.T) {
	hash := func(msg protocol.Message) uint64 {
		var d digest
		from := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleServer, ID: 1}, Store: 1}
		d.addDatagram(protocol.AppendMessage(nil, 1, from, msg))
		return d.sum
	}
	chunk := func(number uint64, data string) protocol.Message {
		return &protocol.Piece{Kind: protocol.BlobChunk, Number: number, Total: uint32(len(data)), Data: []byte(data)}
	}
	if hash(control.Floor{Chunk: 1}.Encode()) == hash(control.Floor{Chunk: 2}.Encode()) {
		t.Error("two floors have the same hash")
	}
	if hash(chunk(1, "a")) == hash(chunk(2, "a")) {
		t.Error("two chunks have the same hash")
	}
	if hash(chunk(1, "a")) != hash(chunk(1, "bb")) {
		t.Error("the hash depends on how a chunk was compressed")
	}
}

func TestTheHashCoversTheContentsOfRecords(t *testing.T) {
	var first, second digest
	first.addRecord(&protocol.Round{Round: 1})
	second.addRecord(&protocol.Round{Round: 2})
	if first.sum == second.sum {
		t.Error("two rounds have the same hash")
	}
}
