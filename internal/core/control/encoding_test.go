package control

import (
	"math"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"paxos/internal/base/crc"
	"paxos/protocol"
)

func TestMessagesHaveTheEncodingsOfTheReleases(t *testing.T) {
	to := protocol.Peer{Role: protocol.RoleServer, ID: 2}
	from := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleServer, ID: 1}}
	ballot := protocol.Ballot{Round: 3, Proposer: 1, Incarnation: 9}
	stores := []protocol.StoreBinding{{Acceptor: 1, Store: 5}}
	reports := []byte{1, 0, 0, 0, 7, 2, 0, 0, 0, 0}
	floor := []byte{9, 0, 0, 0, 0, 0, 0, 0}
	sick := []byte{0: 7, 8: 2, 12: 5, 19: 0}
	for wire, m := range map[protocol.Message]Message{
		&protocol.Fetch{Target: to, Kind: protocol.BlobChunk, Number: 1<<60 + 1, Offset: 7, Length: 1}:               VersionQuestion{Target: to, Sender: VersionReport{Runs: 2}},
		&protocol.Piece{Kind: protocol.BlobChunk, Number: 1<<60 + 1, Total: 10, Sum: crc.Of(reports), Data: reports}: VersionAnswer{Reports: VersionReports{1: {Runs: 2}, 2: {Runs: 1}}},
		&protocol.Piece{Kind: protocol.BlobChunk, Number: 1<<60 + 2, Total: 8, Sum: crc.Of(floor), Data: floor}:      Floor{Chunk: 9},
		&protocol.Piece{Kind: protocol.BlobChunk, Number: 1<<60 + 4, Total: 20, Sum: crc.Of(sick), Data: sick}:       SickLeader{Ballot: protocol.Ballot{Round: 7, Proposer: 2}, Silent: 5},
		&protocol.Fetch{Target: from.Peer, Kind: protocol.BlobChunk, Number: 1<<60 + 5, Length: 1}:                   VoteToLeader{Leader: from.Peer},

		&protocol.Fetch{Target: to, Kind: protocol.BlobChunk, Number: 1 << 60, Length: 1}: Probe{Target: to},
		&protocol.Piece{Kind: protocol.BlobChunk, Number: 1 << 60}:                        ProbeAnswer{},
		&protocol.PreVote{Round: 1}:                                                       WitnessProbe{},
		&protocol.PreVoteResponse{Round: 1}:                                               WitnessAnswer{},
		&protocol.PreVote{Round: math.MaxUint64}:                                          RollCall{},
		&protocol.Promise{Ballot: ballot, From: math.MaxUint64, Pins: stores}:             Bindings{Promised: ballot, Stores: stores},
		&protocol.Fetch{Target: to, Kind: protocol.BlobHead, Number: 8, Length: 1}:        CheckpointRequest{Target: to, Through: 8},
		&protocol.Retain{Epoch: 1, Policy: &protocol.Retention{}}:                         EnableNotes{},
	} {
		if got := m.Encode(); !reflect.DeepEqual(got, wire) {
			t.Errorf("%T is encoded as %+v, want %+v", m, got, wire)
		}
		_, received, err := protocol.DecodeMessage(7, protocol.AppendMessage(nil, 7, from, wire))
		if got := Decode(from.ID, received); err != nil || !reflect.DeepEqual(got, m) {
			t.Errorf("%#v is decoded as %#v: %v", m, got, err)
		}
	}
}

func TestOrdinaryMessagesAreNotControlMessages(t *testing.T) {
	for _, m := range []protocol.Message{
		&protocol.Fetch{Kind: protocol.BlobChunk, Number: 1},
		&protocol.Fetch{Kind: protocol.BlobHead},
		&protocol.Fetch{Kind: protocol.BlobImagePiece, Number: probeChunk},
		&protocol.Piece{Kind: protocol.BlobImagePiece, Number: versionChunk},
		&protocol.Piece{Kind: protocol.BlobChunk, Number: floorChunk},
		&protocol.PreVote{Round: 2},
		&protocol.PreVoteResponse{Round: 2},
		&protocol.Promise{From: 1},
		&protocol.Retain{Epoch: 1, Clock: 5},
		&protocol.Retain{Epoch: 1, Policy: &protocol.Retention{MaxEntries: 1}},
		&protocol.Retain{Epoch: 2, Policy: &protocol.Retention{}},
	} {
		if got := Decode(1, m); got != nil {
			t.Errorf("%#v is decoded as %#v", m, got)
		}
	}
}

func TestAProcessThatLacksTheChunkRunsVersion1(t *testing.T) {
	got := Decode(3, &protocol.Piece{Kind: protocol.BlobChunk, Number: versionChunk})
	if want := (VersionAnswer{Reports: VersionReports{3: {Runs: 1}}}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}

func TestReportsHaveTheEncodingsOfTheReleases(t *testing.T) {
	for bits, r := range map[byte]VersionReport{
		0:  {Runs: 1},
		7:  {Runs: 2},
		4:  {Runs: 2, Machine: true},
		31: {Runs: 3},
		28: {Runs: 3, Machine: true},
	} {
		if encodeReport(r) != bits || decodeReport(bits) != r {
			t.Errorf("%+v is encoded as %d, and %d decoded as %+v", r, encodeReport(r), bits, decodeReport(bits))
		}
	}
}

// Stores keep these. The first one does not show whether there is a machine, so it must not permit a trim.
func TestTheReportOfAMemberWithAHoldHasVersion3(t *testing.T) {
	for bits, r := range map[byte]VersionReport{16: {Runs: 3, Machine: true}, 20: {Runs: 3, Machine: true}, 23: {Runs: 3}} {
		if got := decodeReport(bits); got != r {
			t.Errorf("%d is decoded as %+v", bits, got)
		}
	}
}

func TestPackageProtocolListsEveryMessage(t *testing.T) {
	source, err := os.ReadFile("encoding.go")
	if err != nil {
		t.Fatal(err)
	}
	encoders := regexp.MustCompile(`(\w+)\) Encode\(\)`).FindAllSubmatch(source, -1)
	if len(encoders) != 15 {
		t.Errorf("there are %d messages, but protocol/doc.go says fifteen", len(encoders))
	}
	for _, e := range encoders {
		if !strings.Contains(protocol.DocSource, "//\t"+string(e[1])+" ") {
			t.Errorf("protocol/doc.go does not list %s", e[1])
		}
	}
}
