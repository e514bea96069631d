// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"testing"

	"paxos/internal/core/section"
	"paxos/node/internal/scrub"
	"paxos/protocol"
)

func (h *manualHost) hasSections() bool {
	return h.process.Sections(section.Place{Chunk: 1}, func(section.Section) bool { return false })
}

func TestIndexesWaitUntilAllMembersPermitThem(t *testing.T) {
	for name, early := range map[string]func(*Options, *Env){"held": heldAt(2), "earlier": asVersion(2)} {
		w := newManualCluster(t, 1, 3)
		w.quiet = true
		h := w.host(protocol.RoleServer, 1).start()
		w.host(protocol.RoleServer, 2).start()
		other := w.host(protocol.RoleServer, 3).startWith(early)
		w.pass(2 * scrub.StartDelay) // the members report their versions
		for range 3 {
			must(t, w.await(h.process.Append(payloads(numbered("v", protocol.ChunkEntries)...))))
		}
		pass := func() {
			h.startWith(asLatest)
			w.pass(2 * scrub.StartDelay)
		}
		if pass(); h.hasSections() {
			t.Errorf("a chunk has an index beside a member that is %s", name)
		}
		other.startWith(asLatest)
		if pass(); !h.hasSections() {
			t.Errorf("the scrubber has made no index after the upgrade of a member that was %s", name)
		}
	}
}
