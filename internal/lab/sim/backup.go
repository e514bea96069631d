package sim

import (
	"fmt"
	"time"

	"paxos/list"
	"paxos/storage"
)

// backup reads a state as engine.Backup does: an image, which is held, and then the entries after
// it, as of one point in time. Meanwhile, newer images may replace chunks and images, but never
// held ones.
type backup struct {
	h     *host
	era   int32
	hold  *storage.Hold
	view  list.View
	state []byte // the pieces read so far
	next  uint32 // number of the next piece
}

// backupEvery is the approximate interval between backups.
const backupEvery = time.Second

// backUp periodically starts a backup of a random server.
func (w *world) backUp() {
	r := w.random("backup", uint64(w.events))
	if h := pick(r, w.hosts...); h.up() && h.follower != nil && h.process.Images().Newest.Index > 0 {
		b := &backup{h: h, era: h.era, hold: h.process.HoldImage()}
		b.later()
	}
	if !w.healed {
		w.later(backupEvery/2+upTo(r, backupEvery), w.backUp)
	}
}

// later schedules the next step.
func (b *backup) later() {
	b.h.w.later(b.h.latency(b.h.w.plan.images.pace), b.step)
}

// step reads the next piece of the image, or finally the entries after it.
func (b *backup) step() {
	image := b.hold.Image()
	switch {
	case b.era != b.h.era: // the process has ended
		return
	case b.h.follower.imageStall.holds: // the backup stalls with the machine
		b.h.w.later(backupEvery/10, b.step)
		return
	case b.view.Length() == 0:
		// If a peer's image was installed meanwhile, the backup starts again.
		view := b.h.process.View()
		switch {
		case view.Length() < b.hold.Image().Index:
		case b.hold.Whole():
			b.view = view
		default:
			b.h.w.count("backups begun anew", 1)
			b.hold.Release()
			b.hold = b.h.process.HoldImage()
		}
	case b.next < image.Pieces:
		encoded, err := b.h.process.ImagePiece(image.Generation, b.next)
		if err == nil && encoded != nil {
			b.state, err = appendPiece(b.state, b.next, encoded)
		}
		if encoded == nil || err != nil {
			b.lost(err)
		}
		b.next++
	default:
		b.entries(image)
		b.hold.Release()
		b.h.w.count("backups", 1)
		return
	}
	b.later()
}

// lost ends the run because held data is missing, unless damage to the disk explains it.
func (b *backup) lost(err error) {
	if b.h.explains(err) {
		b.era = -1 // cancels the backup
		b.hold.Release()
		return
	}
	b.h.w.fail(checkImages, "%v has lost data that is held for a backup with an image of %d entries: %v", b.h, b.hold.Image().Index, err)
}

// entries checks the image, then reads and checks the entries after it.
func (b *backup) entries(image storage.Image) {
	w := b.h.w
	if !w.checker.isStateAt(b.state, image.Index) {
		w.fail(checkImages, "a backup of %v has another state of %d entries than was decided", b.h, image.Index)
	}
	next, err := w.checker.compareEntries(checkImages, fmt.Sprintf("a backup of %v", b.h), b.view, b.h.process, image.Index)
	if err != nil {
		b.lost(err)
		return
	}
	b.ends(next)
}

// ends checks that the backup ends with the last entry of its view.
func (b *backup) ends(next uint64) {
	if next != b.view.Length() {
		b.h.w.fail(checkImages, "a backup of %v ends before entry %d, and the list that it reads has %d", b.h, next, b.view.Length())
	}
}
