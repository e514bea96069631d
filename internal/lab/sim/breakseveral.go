package sim

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"

	"paxos/internal/folder/datadir"
	"paxos/wal"
)

// The repair of one part of a store relies on other parts, so these are damaged together with it.

// breakSeveral damages a stopped store in several places.
func breakSeveral(w *world, f *Fault, r *rand.Rand, h *host) func() {
	h.quiesce(r.IntN(4) == 0)
	h.replayJournal()
	defer h.start()
	var all []string
	// The database comes first, because finding its entries needs an intact store.
	for _, damage := range []func(*rand.Rand) string{pick(r, h.damageDatabase, h.loseTransaction), h.damageNote, h.damageLog, h.damageLog} {
		if r.IntN(3) == 0 {
			continue
		}
		if what := damage(r); what != "" {
			all = append(all, what)
		}
	}
	if len(all) > 0 {
		w.done(f, fmt.Sprint(h), strings.Join(all, ", and "))
	}
	return nil
}

// breakTransaction takes the database of a stopped process back one transaction.
func breakTransaction(w *world, f *Fault, r *rand.Rand, h *host) func() {
	h.quiesce(r.IntN(2) == 0)
	defer h.start()
	if what := h.loseTransaction(r); what != "" {
		w.done(f, fmt.Sprint(h), what)
	}
	return nil
}

// loseTransaction is damageLog for the newer meta page of the database.
func (h *host) loseTransaction(*rand.Rand) string {
	good := h.disk.db.Crash()
	if !h.disk.db.Undo(databasePath) {
		return ""
	}
	h.addDamage(datadir.Database, func() {
		if !h.damage.opened { // otherwise the database has moved on
			h.disk = h.disk.withDatabase(good)
		}
	})
	h.damage.wentBack = true
	return "has lost the last transaction of its database"
}

// boundPath is the file with the bound of a store's promises.
const boundPath = logDir + "/" + wal.NoteName

// notePaths are the small files without which a store still opens.
var notePaths = []string{
	boundPath, dataDir + "/" + datadir.Sightings, dataDir + "/" + datadir.Features, dataDir + "/" + datadir.Scrub,
}

// damageNote is damageLog for one of the notePaths.
func (h *host) damageNote(r *rand.Rand) string {
	path := pick(r, boundPath, pick(r, notePaths...))
	if size, err := h.disk.mem.Size(path); err != nil || size == 0 {
		return ""
	}
	good := h.w.readFile(h.disk, path)
	at := r.IntN(len(good))
	h.damageFile(path, int64(at), []byte{^good[at]})
	return "has a wrong byte in " + filepath.Base(path)
}
