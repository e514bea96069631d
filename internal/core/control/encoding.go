package control

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"paxos/internal/base/crc"
	"paxos/internal/core/health"
	"paxos/protocol"
)

// Released builds depend on every number in this file.
const (
	// No list has these chunks.
	probeChunk   = 1 << 60
	versionChunk = 1<<60 + 1
	floorChunk   = 1<<60 + 2
	healthChunk  = 1<<60 + 3
	sickChunk    = 1<<60 + 4
	voteChunk    = 1<<60 + 5
	// The acceptor of a witness answers every PreVote.
	witnessProbeRound = 1
	// Proposers hear the answers to a roll call, but count only those for their own round.
	rollCallRound = math.MaxUint64
	// A page that begins after all instances is not part of any promise.
	bindingsPage = math.MaxUint64
	// NotesEpoch is that of EnableNotes: a first policy that keeps everything has no other purpose.
	// It is stored, in logs and in heads.
	NotesEpoch = 1
)

// Encode implements Message.
func (m VersionQuestion) Encode() protocol.Message {
	return &protocol.Fetch{Target: m.Target, Kind: protocol.BlobChunk, Number: versionChunk, Offset: uint32(encodeReport(m.Sender)), Length: 1}
}

// Encode implements Message.
func (m VersionAnswer) Encode() protocol.Message {
	return wholeChunk(versionChunk, EncodeReports(m.Reports))
}

// Encode implements Message.
func (m Floor) Encode() protocol.Message {
	return wholeChunk(floorChunk, binary.LittleEndian.AppendUint64(nil, m.Chunk))
}

// Encode implements Message.
func (m ConditionQuestion) Encode() protocol.Message {
	return &protocol.Fetch{Target: m.Target, Kind: protocol.BlobChunk, Number: healthChunk, Length: 1}
}

// Encode implements Message.
func (m ConditionAnswer) Encode() protocol.Message {
	return wholeChunk(healthChunk, []byte(m.Condition))
}

// Encode implements Message.
func (m SickLeader) Encode() protocol.Message {
	b := binary.LittleEndian.AppendUint64(nil, m.Ballot.Round)
	b = binary.LittleEndian.AppendUint32(b, uint32(m.Ballot.Proposer))
	return wholeChunk(sickChunk, binary.LittleEndian.AppendUint64(b, uint64(m.Silent)))
}

// Encode implements Message. The target is the sender, so no receiver takes it for a request.
func (m VoteToLeader) Encode() protocol.Message {
	return &protocol.Fetch{Target: m.Leader, Kind: protocol.BlobChunk, Number: voteChunk, Length: 1}
}

func wholeChunk(number uint64, data []byte) *protocol.Piece {
	return &protocol.Piece{Kind: protocol.BlobChunk, Number: number, Total: uint32(len(data)), Sum: crc.Of(data), Data: data}
}

// Encode implements Message.
func (m Probe) Encode() protocol.Message {
	return &protocol.Fetch{Target: m.Target, Kind: protocol.BlobChunk, Number: probeChunk, Length: 1}
}

// Encode implements Message.
func (ProbeAnswer) Encode() protocol.Message {
	return &protocol.Piece{Kind: protocol.BlobChunk, Number: probeChunk}
}

// Encode implements Message.
func (WitnessProbe) Encode() protocol.Message { return &protocol.PreVote{Round: witnessProbeRound} }

// Encode implements Message.
func (WitnessAnswer) Encode() protocol.Message {
	return &protocol.PreVoteResponse{Round: witnessProbeRound}
}

// Encode implements Message.
func (RollCall) Encode() protocol.Message { return &protocol.PreVote{Round: rollCallRound} }

// Encode implements Message.
func (m Bindings) Encode() protocol.Message {
	return &protocol.Promise{Ballot: m.Promised, From: bindingsPage, Pins: m.Stores}
}

// Encode implements Message.
func (m CheckpointRequest) Encode() protocol.Message {
	return &protocol.Fetch{Target: m.Target, Kind: protocol.BlobHead, Number: uint64(m.Through), Length: 1}
}

// Encode implements Message.
func (EnableNotes) Encode() protocol.Message {
	return &protocol.Retain{Epoch: NotesEpoch, Policy: &protocol.Retention{}}
}

// Decode returns the control message that a process has sent as msg, or nil if msg is not one.
//
// Only questions and answers for versions and conditions, Probe, ProbeAnswer, Floor, SickLeader, VoteToLeader and Bindings replace msg. In the other cases the
// receiver must handle msg as well: for example, a cluster's first pre-vote cannot be told from a WitnessProbe.
func Decode(from protocol.NodeID, msg protocol.Message) Message {
	switch m := msg.(type) {
	case *protocol.Fetch:
		return decodeFetch(m)
	case *protocol.Piece:
		return decodePiece(from, m)
	case *protocol.PreVote:
		switch m.Round {
		case witnessProbeRound:
			return WitnessProbe{}
		case rollCallRound:
			return RollCall{}
		}
	case *protocol.PreVoteResponse:
		if m.Round == witnessProbeRound {
			return WitnessAnswer{}
		}
	case *protocol.Promise:
		if m.From == bindingsPage {
			return Bindings{Promised: m.Ballot, Stores: m.Pins}
		}
	case *protocol.Retain:
		if m.Epoch == NotesEpoch && m.Policy != nil && *m.Policy == (protocol.Retention{}) {
			return EnableNotes{}
		}
	}
	return nil
}

func decodeFetch(m *protocol.Fetch) Message {
	switch {
	case m.Kind == protocol.BlobChunk && m.Number == versionChunk:
		return VersionQuestion{Target: m.Target, Sender: decodeReport(byte(m.Offset))}
	case m.Kind == protocol.BlobChunk && m.Number == healthChunk:
		return ConditionQuestion{Target: m.Target}
	case m.Kind == protocol.BlobChunk && m.Number == probeChunk:
		return Probe{Target: m.Target}
	case m.Kind == protocol.BlobChunk && m.Number == voteChunk:
		return VoteToLeader{Leader: m.Target}
	case m.Kind == protocol.BlobHead && m.Number != 0: // any request for a certain head needs its checkpoint
		return CheckpointRequest{Target: m.Target, Through: protocol.Instance(m.Number)}
	}
	return nil
}

func decodePiece(from protocol.NodeID, m *protocol.Piece) Message {
	switch {
	case m.Kind == protocol.BlobChunk && m.Number == versionChunk:
		reports := DecodeReports(m.Data)
		if _, reported := reports[from]; !reported { // it takes the question for that of a chunk, which it lacks
			reports[from] = VersionReport{Runs: 1}
		}
		return VersionAnswer{Reports: reports}
	case m.Kind == protocol.BlobChunk && m.Number == healthChunk:
		return ConditionAnswer{Condition: health.Condition(m.Data)}
	case m.Kind == protocol.BlobChunk && m.Number == probeChunk:
		return ProbeAnswer{}
	case m.Kind == protocol.BlobChunk && m.Number == floorChunk && len(m.Data) == 8:
		return Floor{Chunk: binary.LittleEndian.Uint64(m.Data)}
	case m.Kind == protocol.BlobChunk && m.Number == sickChunk && len(m.Data) == 20:
		ballot := protocol.Ballot{Round: binary.LittleEndian.Uint64(m.Data), Proposer: protocol.NodeID(binary.LittleEndian.Uint32(m.Data[8:]))}
		return SickLeader{Ballot: ballot, Silent: protocol.Tally(binary.LittleEndian.Uint64(m.Data[12:]))}
	}
	return nil
}

// A report is one byte. Stores keep those of all versions. The remaining bits are for later versions, which count as version 3 here.
const (
	noMachine = 0b00011
	runsV2    = 0b00100 // or a later version
	runsV3    = 0b11000 // or a later version; one of the two bits suffices in a report that is read
)

func encodeReport(r VersionReport) (bits byte) {
	switch {
	case r.Runs < 2:
		return 0
	case r.Runs == 2:
		bits = runsV2
	default:
		bits = runsV2 | runsV3
	}
	if !r.Machine {
		bits |= noMachine
	}
	return bits
}

func decodeReport(bits byte) VersionReport {
	machine := bits&noMachine == 0
	switch {
	case bits&runsV3 != 0:
		return VersionReport{Runs: 3, Machine: machine}
	case bits&runsV2 != 0:
		return VersionReport{Runs: 2, Machine: machine}
	}
	return VersionReport{Runs: 1}
}

// EncodeReports returns the id (4 bytes) and the report of each process, as in a VersionAnswer and in a store.
func EncodeReports(reports VersionReports) (b []byte) {
	for _, id := range slices.Sorted(maps.Keys(reports)) {
		b = binary.LittleEndian.AppendUint32(b, uint32(id))
		b = append(b, encodeReport(reports[id]))
	}
	return b
}

// DecodeReports returns what EncodeReports has encoded, for no more processes than a cluster can have (rule 8).
func DecodeReports(b []byte) VersionReports {
	reports := VersionReports{}
	for ; len(b) >= 5 && len(reports) < 2*protocol.MaxAcceptors; b = b[5:] {
		reports[protocol.NodeID(binary.LittleEndian.Uint32(b))] = decodeReport(b[4])
	}
	return reports
}
