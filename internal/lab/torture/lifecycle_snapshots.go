package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"

	"paxos/internal/sys/system"
	"paxos/protocol"
	"paxos/storage"
)

// snapshot is a copy of a store's folder at one moment.
type snapshot struct {
	folder string
	era    string
	stores memberStores
}

// memberStores has the store of each member of a whole cluster.
type memberStores map[protocol.NodeID]protocol.StoreID

func storesOf(hosts []*host) (memberStores, error) {
	stores := memberStores{}
	for _, h := range hosts {
		identity, err := storage.ReadIdentity(h.spec.Store)
		if err != nil {
			return nil, err
		}
		stores[identity.ID] = identity.Store
	}
	return stores, nil
}

// abandoned reports whether the cluster has gone back to before one of a snapshot's members was added, and has used its id again.
func (l *lifecycle) abandoned(s snapshot) bool {
	for id, store := range s.stores {
		if current, found := l.stores[id]; found && current != store {
			return l.wentBack && s.era == l.era
		}
	}
	return false
}

func (l *lifecycle) takeSnapshot(h *host) error {
	s := snapshot{folder: l.newPath("snapshot"), era: l.era, stores: l.stores}
	l.log.Printf("copy %s to %s", h.name, s.folder)
	h.snapshots = append(h.snapshots, s)
	l.site.Freeze()
	return copySparse(s.folder, h.spec.Store)
}

func (l *lifecycle) putBack(r *rand.Rand, h *host, s snapshot) error {
	l.log.Printf("put %s back to %s", h.name, s.folder)
	l.round.amnesia = true
	l.round.olderCopy = l.round.olderCopy || s.era == l.era
	l.round.otherBranch = l.round.otherBranch || l.abandoned(s)
	l.round.rival = l.round.rival || s.era != l.era
	err := l.exchange(r, h, func(store string) error { return errors.Join(os.RemoveAll(store), copySparse(store, s.folder)) })
	h.sound = s.era == l.era
	h.enlarge()
	return err
}

func (l *lifecycle) putOneBack(_ context.Context, r *rand.Rand) error {
	h := l.drawHost(r)
	if len(h.snapshots) == 0 {
		return nil
	}
	return errors.Join(l.putBack(r, h, pick(r, h.snapshots[0], pick(r, h.snapshots...))), l.start(h.machine))
}

// putAllBack takes snapshots of the volumes one after the other, as a backup tool does, and starts all servers from them.
func (l *lifecycle) putAllBack(ctx context.Context, r *rand.Rand) (err error) {
	for _, h := range shuffled(r, l.deployed()) {
		err = errors.Join(err, l.takeSnapshot(h), l.pass(ctx, drawPause(r)))
	}
	for _, h := range l.deployed() {
		err = errors.Join(err, l.putBack(r, h, h.snapshots[len(h.snapshots)-1]))
	}
	return errors.Join(err, l.startAll(ctx, r))
}

// offerAbandonedBackup makes a backup, puts all volumes back to before it, and repeats a job. The
// backup then has the ids, the length and the last value of the list, but its other value must not return.
func (l *lifecycle) offerAbandonedBackup(ctx context.Context, r *rand.Rand) (err error) {
	system.Sleep(ctx, learnedPatience) // an append that the last pause has cut short could otherwise reach only one of the two lists
	hosts := l.deployed()
	job := firstValue + l.ledger.last
	l.ledger.last += 3
	startAndAppend := func(first int64) (err error) {
		for _, h := range hosts {
			err = errors.Join(err, l.start(h.machine))
		}
		body := fmt.Sprintf(`{"values": [%s, %s]}`, padded(first, paddedBytes), padded(job, paddedBytes))
		return errors.Join(err, l.awaitReady(ctx, hosts), l.ask(ctx, hosts[0].machine, http.MethodPost, "/v1/list", body, nil))
	}
	for _, h := range hosts {
		err = errors.Join(err, l.stop(h.machine), l.takeSnapshot(h))
	}
	backup := l.newPath("backup")
	err = errors.Join(err, startAndAppend(job+1), l.command(ctx, r, hosts, "backup", theCluster, backup))
	for _, h := range hosts {
		err = errors.Join(err, l.putBack(r, h, h.snapshots[len(h.snapshots)-1]))
	}
	if err := errors.Join(err, startAndAppend(job+2)); err != nil {
		return err
	}
	restored := l.newPath("restored")
	if err := l.command(ctx, r, hosts, "restore", backup, restored, "--cluster", theCluster, "--node", l.scratch.address, "--yes"); err != nil {
		return err
	}
	export, err := l.run(ctx, r, nil, "export", restored)
	if strings.Contains(string(export.stdout), fmt.Sprint(job+1)) {
		return fmt.Errorf("%w: a new member has a value that the cluster has abandoned", errSplit)
	}
	return errors.Join(err, export.err, l.refresh(ctx), l.removeAt(ctx, r, l.scratch.address))
}
