package sim

import (
	"fmt"
	"math"
	"slices"

	"paxos/internal/core/notes"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// chunkEntries is the number of entries in a chunk of the list.
const chunkEntries = protocol.ChunkEntries

// noteSum records the checksum of the list after another command, as a testMachine computes it.
func (j *checker) noteSum(command []byte) {
	if !j.w.plan.machine {
		return
	}
	b := &j.reference
	b.sums = append(b.sums, addSum(b.sums[len(b.sums)-1], command))
	j.notes.times = append(j.notes.times, j.notes.now)
	j.noteNoCommand()
}

// noteNoCommand records the number of commands after another entry.
func (j *checker) noteNoCommand() {
	b := &j.reference
	b.commands = append(b.commands, uint64(len(b.sums)-1))
}

// commandsIn returns the number of commands that are complete in the first entries of the list.
func (j *checker) commandsIn(entries uint64) uint64 {
	if commands := j.reference.commands; entries < uint64(len(commands)) {
		return commands[entries]
	}
	return math.MaxUint64 // the list is shorter
}

// endOf returns the number of entries up to a command, which is the n-th of the list, and with it.
func (j *checker) endOf(n uint64) uint64 {
	entries, _ := slices.BinarySearch(j.reference.commands, n)
	return uint64(entries)
}

// sumAt returns the checksum of the first count commands, if the list has as many.
func (j *checker) sumAt(count uint64) (sum uint64, known bool) {
	if count >= uint64(len(j.reference.sums)) {
		return 0, false
	}
	return j.reference.sums[count], true
}

// isStateAt reports whether state is the one that the first entries of the list lead to.
func (j *checker) isStateAt(state []byte, entries uint64) bool {
	count := j.commandsIn(entries)
	sum, _ := j.sumAt(count)
	return j.w.isState(state, count, sum)
}

// checkMachine checks that a machine's state matches the entries that it has
// applied or was restored to.
func (j *checker) checkMachine(h *host) {
	f := h.follower
	if f.activity == restoring { // the state is incomplete
		return
	}
	at := f.applier.Next()
	sum, known := j.sumAt(f.machine.count)
	if !known || sum != f.machine.sum || f.machine.count != j.commandsIn(at) {
		j.fail(checkImages, "the machine of %s is not in the state that the list's first %d entries lead to (it counts %d, there are %d)",
			j.stateOf(h), at, f.machine.count, j.reference.length())
	}
}

// checkRestoredMachine checks the state from which a machine is restored.
func (j *checker) checkRestoredMachine(h *host, state []byte) (count, sum uint64) {
	count, sum, err := j.w.plan.images.check(state)
	if err != nil {
		j.fail(checkImages, "the machine of %s is restored from an invalid image: %v", j.stateOf(h), err)
	}
	j.restoredTo(h, count, sum)
	return count, sum
}

// restoredTo checks that a machine is restored to a decided state, and not to an
// older one than its own.
func (j *checker) restoredTo(h *host, count, sum uint64) {
	switch want, known := j.sumAt(count); {
	case !known || want != sum:
		j.fail(checkImages, "the machine of %s is restored from an image of %d commands that were not decided", j.stateOf(h), count)
	case count <= j.commandsIn(h.follower.applier.Next()):
		j.fail(checkImages, "the machine of %s has applied %d commands, but is restored from an image of %d", j.stateOf(h), j.commandsIn(h.follower.applier.Next()), count)
	}
}

// checkImagesAtStart checks the images that a process finds when it starts. They
// must not be older than before.
func (j *checker) checkImagesAtStart(h *host) {
	s := j.stateOf(h)
	now := h.process.Images()
	j.checkReplaced(s, now)
	s.images = now
	if h.storeFault.any() || h.damage != nil { // finding the damage is left to the process
		return
	}
	j.checkImage(h, now.Newest)
	j.checkImage(h, now.Before)
	j.checkChunks(h, now)
}

// checkImagesAfter checks the images after a step of a process, if they have changed.
func (j *checker) checkImagesAfter(h *host, doing string) {
	s := j.stateOf(h)
	now := h.process.Images()
	if now == s.images {
		return
	}
	j.checkReplaced(s, now)
	j.w.count("chunks dropped for an image", int(now.Kept-s.images.Kept))
	if now.Newest != s.images.Newest {
		j.w.note("%v has the image %+v, and keeps chunks from %d on", h, now.Newest, now.Kept)
		if doing == "machine" {
			j.w.count("images written", 1)
		} else {
			j.w.count("images installed", 1)
			h.countReuse(now.Newest)
		}
	}
	s.images = now
	j.checkImage(h, now.Newest)
	j.checkChunks(h, now)
}

// checkReplaced checks that images are replaced only by newer ones unless they are damaged, and cover all dropped chunks.
func (j *checker) checkReplaced(s *storeState, now storage.Images) {
	was := &s.images
	switch {
	case now.Newest.Index < was.Newest.Index && s.host.damage == nil || now.Kept < was.Kept:
		j.fail(checkImages, "%s has an image of %d entries and keeps the chunks from %d on, and had one of %d, and those from %d on",
			s, now.Newest.Index, now.Kept, was.Newest.Index, was.Kept)
	case now.Newest.Index < now.Kept*chunkEntries:
		j.fail(checkImages, "%s has dropped the chunks below %d, and its image stands for %d entries only", s, now.Kept, now.Newest.Index)
	case now.Newest.Index > j.reference.length():
		j.fail(checkImages, "%s has an image of %d entries, but there are only %d", s, now.Newest.Index, j.reference.length())
	}
}

// checkImage checks that an image is on the disk, and has the state after the
// entries that it covers. So no two images of any stores contradict each other.
func (j *checker) checkImage(h *host, image storage.Image) {
	if image.Index == 0 {
		return
	}
	state, err := readImage(h.process, image)
	if !h.explains(err) && (err != nil || !j.isStateAt(state, image.Index)) {
		j.fail(checkImages, "the image of %s of the first %d entries is not what they lead to: %d bytes: %v", j.stateOf(h), image.Index, len(state), err)
	}
}

// readImage reads a complete image.
func readImage(p *process, image storage.Image) (state []byte, err error) {
	for n := range image.Pieces {
		encoded, err := p.ImagePiece(image.Generation, n)
		if err != nil || encoded == nil {
			return state, fmt.Errorf("piece %d of %d is missing: %w", n, image.Pieces, err)
		}
		if state, err = appendPiece(state, n, encoded); err != nil {
			return state, err
		}
	}
	return state, nil
}

// appendPiece appends piece n of an image to the machine's state, unless the piece has the engine's notes.
func appendPiece(state []byte, n uint32, encoded []byte) ([]byte, error) {
	state, err := list.DecodePiece(state, encoded)
	if n > 0 || err != nil {
		return state, err
	}
	if _, found, err := notes.ReadPiece(state); found || err != nil {
		return nil, err
	}
	return state, nil
}

// checkChunks checks that no chunk is missing that the image does not cover.
func (j *checker) checkChunks(h *host, images storage.Images) {
	for n := images.Kept; n < h.process.View().InMemory()/chunkEntries; n++ {
		if data, err := h.process.Chunk(n); data == nil && !h.explains(err) {
			j.fail(checkImages, "%s lacks chunk %d of its list, but keeps those from %d on: %v", j.stateOf(h), n, images.Kept, err)
		}
	}
}
