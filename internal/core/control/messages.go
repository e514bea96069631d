package control

import (
	"paxos/internal/core/health"
	"paxos/protocol"
)

// Message is a control message.
type Message interface {
	// Encode returns the message that is sent for it.
	Encode() protocol.Message
}

// VersionQuestion asks Target for a VersionAnswer.
type VersionQuestion struct {
	Target protocol.Peer
	Sender VersionReport
}

// VersionAnswer has the report of its sender. A member adds what it remembers of the other members.
type VersionAnswer struct{ Reports VersionReports }

// ConditionQuestion asks Target for a ConditionAnswer.
type ConditionQuestion struct{ Target protocol.Peer }

// ConditionAnswer has the condition of its sender.
type ConditionAnswer struct{ Condition health.Condition }

// Probe asks a voter with a list whether it could help to elect a leader.
// A voter that may have lost votes does not answer (rule 14).
type Probe struct{ Target protocol.Peer }

// ProbeAnswer answers a Probe.
type ProbeAnswer struct{}

// WitnessProbe is the Probe for a witness. Its acceptor answers.
type WitnessProbe struct{}

// WitnessAnswer answers a WitnessProbe.
type WitnessAnswer struct{}

// RollCall makes every acceptor send a message to the proposers, which shows that it exists. It changes no state.
type RollCall struct{}

// Bindings answers a Prepare whose bindings contradict the acceptor's (rule 10). It promises nothing.
type Bindings struct {
	Promised protocol.Ballot // earlier; not zero
	Stores   []protocol.StoreBinding
}

// CheckpointRequest asks Target to write a checkpoint that includes an instance, if it has applied that.
type CheckpointRequest struct {
	Target  protocol.Peer
	Through protocol.Instance
}

// SickLeader follows the announcement of an unplanned hand-over, or the request for one.
type SickLeader struct {
	Ballot protocol.Ballot
	Silent protocol.Tally // the voters that the leader does not reach, if that is the reason
}

// Floor reports that the sender has applied a trim after which no value needs the chunks below a number.
type Floor struct{ Chunk uint64 }

// VoteToLeader asks the acceptors to answer the next Accept only to Leader, its sender.
type VoteToLeader struct{ Leader protocol.Peer }

// EnableNotes submits the command after which a list may have the engine's notes; see notes.Enabled.
// It has no effect on a list that may have them already.
type EnableNotes struct{}
