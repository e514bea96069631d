package engine

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/rebuilds"
)

func TestASecondStartOfARunningGroupLeavesItsClaimToSpace(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts, nodes, o := startRebuildingGroup(t)
		h, running := hosts[2], nodes[2].Engine
		const size = 1 << 30
		volumeOf(h.options.Dir).Resize(size)
		must(t, running.rebuilder.claimRoom(size/2))
		if _, err := h.Start(patient(t), "g", &registers{}, o); err == nil {
			t.Fatal("the group runs twice")
		}
		other := h.claims.New(filepath.Join(h.options.Dir, "other"))
		wantError(t, other.Set(size/2, rebuilds.Reserve{}), rebuilds.ErrNoRoom)
		must(t, running.Stop())
		must(t, other.Set(size/2, rebuilds.Reserve{}))
	})
}

func TestAStartThatIsCancelledAtABadBlockDoesNotBeginARebuild(t *testing.T) {
	t.Parallel()
	for name, peers := range map[string]bool{"with peers": true, "without peers": false} {
		t.Run(name, simulated(func(t *testing.T) {
			_, n := stoppedThird(t)
			if !peers { // a rebuild would be refused
				n.options.Peers = nil
			}
			volumeOf(n.options.Dir).Spoil(n.path(datadir.Identity))
			log := n.recordLog()
			ctx, cancel := context.WithTimeout(patient(t), badBlockPatience/2)
			defer cancel()
			_, err := Start(ctx, n.options)
			wantError(t, err, context.DeadlineExceeded)
			if text := log.String(); strings.Contains(text, "rebuild") {
				t.Errorf("the log mentions a rebuild:\n%s", text)
			}
		}))
	}
}

func TestAStartThatIsCancelledWhileItAsksAPeerDoesNotLogAWait(t *testing.T) {
	simulate(t, func(t *testing.T) {
		_, n := stoppedThird(t)
		n.garble(datadir.Database)
		log := n.recordLog()
		ctx, cancel := context.WithCancel(patient(t))
		defer cancel()
		n.beforeRequest("check", func() error { cancel(); return errBroken })
		_, err := Start(ctx, n.options)
		wantError(t, err, context.Canceled, "not rebuilt")
		if text := log.String(); strings.Contains(text, "waits for a majority") {
			t.Errorf("the log reports a wait:\n%s", text)
		}
	})
}
