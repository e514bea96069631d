// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"testing"

	"paxos/internal/core/section"
	"paxos/internal/node/repair"
	"paxos/protocol"
)

func (h *manualHost) hasSections() bool {
	return h.process.Sections(section.Place{Chunk: 1}, func(section.Section) bool { return false })
}

func TestAListServerIndexesItsChunks(t *testing.T) {
	w := newManualCluster(t, 1, 1)
	w.quiet = true
	h := w.host(protocol.RoleServer, 1).start()
	for range 3 {
		must(t, w.await(h.process.Append(payloads(numbered("v", protocol.ChunkEntries)...))))
	}
	h.startWith(asLatest)
	if w.pass(2 * repair.StartDelay); !h.hasSections() {
		t.Error("a chunk has no index")
	}
}
