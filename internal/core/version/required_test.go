package version

import (
	"testing"

	"paxos/protocol"
)

func TestAMessageNeedsTheVersionOfItsLatestCommand(t *testing.T) {
	run := protocol.Run{Session: 1, First: 1, Count: 1, Block: []byte{1, 'x'}}
	batch := run
	batch.Batch = protocol.Batch{First: 1, Count: 1}
	trim := protocol.Value{}.AppendRetain(&protocol.Retain{Before: 1})
	for msg, want := range map[protocol.Message]Number{
		&protocol.Accept{}: V1,
		&protocol.Accept{Value: protocol.Value{}.AppendRun(run)}:                  V1,
		&protocol.Accept{Value: protocol.Value{}.AppendRun(run).AppendRun(batch)}: V2,
		&protocol.Decided{Decisions: []protocol.Decision{{Value: trim}, {}}}:      V2,
		&protocol.Promise{Votes: []protocol.Vote{{Value: trim}}}:                  V1,
		&protocol.Submit{Run: run}:                                                V1,
		&protocol.Submit{Run: batch}:                                              V2,
		&protocol.Retain{}:                                                        V2,
		&protocol.Founding{}:                                                      V3,
		&protocol.ProgressReport{}:                                                V3,
		&protocol.Compare{}:                                                       V3,
	} {
		for n := V1; n <= Latest; n++ {
			if got := n.Decodes(msg); got != (n >= want) {
				t.Errorf("version %d decodes %#v: %v", n, msg, got)
			}
		}
	}
}
