package sim

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"paxos/internal/large"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// referenceList is a simple reference model of the list, to which the decided
// values are applied. It shares only the encoding of values with package list.
type referenceList struct {
	applied  protocol.Instance
	entries  []uint64 // hashes of the entries
	sessions map[protocol.SessionID]*referenceSession
	nonces   map[protocol.Nonce]protocol.SessionID
	next     protocol.SessionID
	uses     uint64
	sums     []uint64 // checksums of the first n commands, by n, as in testMachine; only with images
	commands []uint64 // number of commands in the first n entries, by n; only with images

	// Large commands consist of several entries (package internal/large).
	data      map[uint64][]byte // by index
	void      map[uint64]bool   // last parts without effect, by index
	fragments []uint64          // indexes of the entries with data of large values
	costs     []uint64          // cost of the first n entries, by n
}

// referenceSession is a session in the reference list.
type referenceSession struct {
	nonce     protocol.Nonce
	last      protocol.Seq
	used      uint64
	submitter *submitter // the submitter of its commands, if known
}

func newReferenceList() referenceList {
	return referenceList{sessions: map[protocol.SessionID]*referenceSession{}, nonces: map[protocol.Nonce]protocol.SessionID{}, next: 1,
		data: map[uint64][]byte{}, void: map[uint64]bool{}, costs: []uint64{0}, sums: []uint64{0}, commands: []uint64{0}}
}

func (b *referenceList) length() uint64 { return uint64(len(b.entries)) }

// last returns the number of a session's last applied command.
func (b *referenceList) last(id protocol.SessionID) (last protocol.Seq, known bool) {
	if a := b.sessions[id]; a != nil {
		return a.last, true
	}
	return 0, false
}

// opened reports whether a session was opened with a nonce, or was opened and has
// since been evicted.
func (b *referenceList) opened(id protocol.SessionID, n protocol.Nonce) bool {
	a := b.sessions[id]
	return a == nil && id < b.next || a != nil && a.nonce == n
}

// open returns the session with a nonce, and opens it if necessary. It may evict
// the least recently used session.
func (b *referenceList) open(n protocol.Nonce) *referenceSession {
	b.uses++
	if id, known := b.nonces[n]; known {
		b.sessions[id].used = b.uses
		return b.sessions[id]
	}
	if len(b.sessions) >= protocol.MaxSessions {
		// the result does not depend on the order of the map, because no two sessions have
		// the same value of used
		var oldest protocol.SessionID
		for id, a := range b.sessions {
			if oldest == 0 || a.used < b.sessions[oldest].used {
				oldest = id
			}
		}
		delete(b.nonces, b.sessions[oldest].nonce)
		delete(b.sessions, oldest)
	}
	a := &referenceSession{nonce: n, used: b.uses}
	b.sessions[b.next], b.nonces[n] = a, b.next
	b.next++
	return a
}

// applyValue applies a decided value to the reference list.
func (j *checker) applyValue(i protocol.Instance, value protocol.Value) {
	b := &j.reference
	b.applied = i
	for len(value) > 0 {
		item, rest, err := value.Next()
		if err != nil {
			j.fail(checkValidity, "the value chosen for instance %s is malformed: %v", i, err)
		}
		switch value = rest; {
		case item.Open:
			a := j.reference.open(item.Nonce)
			if a.submitter == nil {
				a.submitter = j.history.byNonce[item.Nonce]
			}
			if a.submitter == nil && j.w.plan.shape == ShapeRoles {
				j.fail(checkValidity, "instance %s opens a session with the nonce %s, which no client drew", i, item.Nonce)
			}
		case item.Change != nil:
			j.checkKinds(i, item.Change)
			j.members.apply(i, item.Change)
		default:
			j.applyRun(i, item.Run)
		}
	}
}

// applyRun applies the commands that are exactly the next ones of their session.
func (j *checker) applyRun(i protocol.Instance, r protocol.Run) {
	a := j.reference.sessions[r.Session]
	if a == nil {
		return
	}
	used, block := false, r.Block
	for seq := r.First; seq <= r.Last(); seq++ {
		payload, rest, err := protocol.NextPayload(block)
		if err != nil {
			panic(fmt.Sprintf("sim: a run that was checked is malformed: %v", err))
		}
		e := list.Entry{Index: j.reference.length(), Payload: payload, Part: protocol.StartsWithPart(block)}
		block = rest
		if seq != a.last+1 {
			continue
		}
		a.last, used = seq, true
		if command, complete := j.commandOf(e); complete {
			j.checkCommand(i, a, seq, command)
			j.noteSum(command)
		} else {
			j.noteNoCommand()
		}
		j.reference.entries = append(j.reference.entries, hashOf(payload))
	}
	if used {
		j.reference.uses++
		a.used = j.reference.uses
	}
}

// commandOf returns the command that is complete with the next entry, if there is one.
func (j *checker) commandOf(e list.Entry) (command []byte, complete bool) {
	b := &j.reference
	b.costs = append(b.costs, b.costs[e.Index]+large.Cost(e))
	switch {
	case e.Fragment():
		b.fragments = append(b.fragments, e.Index)
	case large.IsReference(e.Payload):
		j.w.count("large values", 1)
		return b.join(large.FragmentsOf(e)), true
	case !e.Part:
		return e.Payload, true
	}
	indexes := large.Indexes(e)
	if len(indexes) == 0 {
		b.data[e.Index] = bytes.Clone(e.Payload[1:])
		return nil, false
	}
	if b.costs[e.Index]-b.costs[indexes[0]] > j.w.plan.images.reach {
		b.void[e.Index] = true
		return nil, false
	}
	j.w.count("large commands", 1)
	return b.join(indexes), true
}

// join returns the data in some entries.
func (b *referenceList) join(indexes []uint64) (data []byte) {
	for _, index := range indexes {
		data = append(data, b.data[index]...)
	}
	return data
}

// history holds the clients' operations and their answers. Together with the reference list, it
// shows at every step whether the history is linearizable. The list is the order of all applied
// commands, so each operation has a position: an append its index, a read the length that it saw.
// What remains to be checked is real time: an operation must not have a lower position than one
// that ended before it began. All operations that have ended have positions up to lengthSeen.
//
// An append with an unknown outcome stays open permanently: it may be applied
// once, at any later time, or never.
type history struct {
	submitters []*submitter
	byNonce    map[protocol.Nonce]*submitter
	lengthSeen uint64 // greatest length that any completed operation has seen
}

// submitter submits commands with numbers from 1. It is one life of a client, or
// all appends of a client without a session.
type submitter struct {
	number  uint32
	name    string
	session bool                               // its commands have the same numbers in its session
	ops     []op                               // number n is at index n-1
	command func(author, number uint32) []byte // nil: arbitrary bytes
}

// op is an append.
type op struct {
	lengthBefore uint64 // lengthSeen when it began
	position     uint64 // index in the list plus 1; 0: not applied
	size         uint32
	rejected     bool // the answer was that the command is not, and never will be, applied
}

// payloadHead is the minimum size of a payload: the submitter's and the command's number.
const payloadHead = 8

// newSubmitter creates a submitter. The nonce is zero if it has no session of its own.
func (j *checker) newSubmitter(name string, nonce protocol.Nonce) *submitter {
	h := &j.history
	a := &submitter{number: uint32(len(h.submitters)), name: name, session: nonce != protocol.Nonce{}}
	if j.machine != nil {
		a.command = j.w.command
	}
	h.submitters = append(h.submitters, a)
	if a.session {
		h.byNonce[nonce] = a
	}
	return a
}

// begins records the start of an append, and returns the command's number.
func (j *checker) begins(a *submitter, size int) (number uint32) {
	a.ops = append(a.ops, op{lengthBefore: j.history.lengthSeen, size: uint32(size)})
	return uint32(len(a.ops))
}

// payload returns the bytes of the command with a number. They never change.
func (a *submitter) payload(number uint32) []byte {
	if a.command != nil {
		head := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, a.number), number)
		return append(head, a.command(a.number, number)...)
	}
	b := make([]byte, max(int(a.ops[number-1].size), payloadHead))
	binary.BigEndian.PutUint32(b, a.number)
	binary.BigEndian.PutUint32(b[4:], number)
	for i := payloadHead; i < len(b); i++ {
		b[i] = byte((uint32(i)*2654435761 + number*40503) >> 13) // hard to compress
	}
	return b
}

// sentBy returns the submitter and number of a payload, nil if no client submitted it.
func (j *checker) sentBy(payload []byte) (a *submitter, number uint32) {
	if len(payload) < payloadHead {
		return nil, 0
	}
	who, number := binary.BigEndian.Uint32(payload), binary.BigEndian.Uint32(payload[4:])
	if who >= uint32(len(j.history.submitters)) {
		return nil, 0
	}
	a = j.history.submitters[who]
	switch {
	case number == 0 || number > uint32(len(a.ops)):
	case bytes.Equal(payload, a.payload(number)):
		return a, number
	case a.command != nil:
		j.fail(checkMachine, "Command returned something else when it was called again: it must depend only on its argument")
	}
	return nil, 0
}

// checkCommand checks a command that is added to the list.
func (j *checker) checkCommand(i protocol.Instance, in *referenceSession, seq protocol.Seq, payload []byte) {
	a, number := j.sentBy(payload)
	index := j.reference.length()
	if a == nil {
		j.fail(checkValidity, "instance %s appends a payload of %d bytes that no client submitted", i, len(payload))
	}
	x := &a.ops[number-1]
	switch {
	case x.position != 0:
		j.fail(checkOnce, "instance %s appends command %d of %s at index %d, but it stands at %d already", i, number, a.name, index, x.position-1)
	case in.submitter != nil && in.submitter != a, a.session && in.submitter != a:
		j.fail(checkFIFO, "instance %s appends command %d of %s in the session of another", i, number, a.name)
	case a.session && seq != protocol.Seq(number):
		j.fail(checkFIFO, "instance %s appends command %d of %s as number %d of its session", i, number, a.name, seq)
	case x.rejected:
		j.fail(checkLinear, "instance %s appends command %d of %s, although the answer was that it never will be", i, number, a.name)
	case index < x.lengthBefore:
		j.fail(checkLinear, "instance %s appends command %d of %s at index %d, but it began when a list of %d entries was known", i, number, a.name, index, x.lengthBefore)
	}
	x.position = index + 1
}

// acknowledged checks an answer that reports a command's index.
func (j *checker) acknowledged(a *submitter, number uint32, index uint64) {
	j.acknowledgedUnplaced(a, number)
	if x := &a.ops[number-1]; x.position != index+1 {
		j.fail(checkLinear, "the answer to %s has command %d at index %d, but it stands at %d", a.name, number, index, x.position-1)
	}
}

// acknowledgedUnplaced checks an answer that reports a command as applied.
func (j *checker) acknowledgedUnplaced(a *submitter, number uint32) {
	x := &a.ops[number-1]
	if x.position == 0 {
		j.fail(checkLinear, "the answer to %s reports command %d as applied, and it was not", a.name, number)
	}
	j.history.lengthSeen = max(j.history.lengthSeen, x.position)
}

// refused checks an answer that reports that a command was not applied, and never will be.
func (j *checker) refused(a *submitter, number uint32) {
	x := &a.ops[number-1]
	if x.rejected = true; x.position != 0 {
		j.fail(checkLinear, "the answer to %s reports that command %d was not applied, and it stands at %d", a.name, number, x.position-1)
	}
}

// reads records the start of a read, and returns the minimum length that it must see.
func (j *checker) reads() (floor uint64) { return j.history.lengthSeen }

// read checks the end of a read at h, which saw a list of the given length.
func (j *checker) read(h *host, floor, length uint64) {
	if length < floor {
		j.fail(checkLinear, "a read at %s sees %d entries, but it began when a list of %d was known", j.stateOf(h), length, floor)
	}
	if length > j.reference.length() {
		j.fail(checkLinear, "a read at %s sees %d entries, but there are only %d", j.stateOf(h), length, j.reference.length())
	}
	j.history.lengthSeen = max(j.history.lengthSeen, length)
	j.w.count("reads", 1)
}

// chunkEntries is the number of entries in a chunk of the list.
const chunkEntries = protocol.ChunkEntries

// noteSum records the checksum of the list after another command, as a testMachine computes it.
func (j *checker) noteSum(command []byte) {
	if !j.w.plan.images.on {
		return
	}
	b := &j.reference
	b.sums = append(b.sums, addSum(b.sums[len(b.sums)-1], command))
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
	at := f.engine.Next()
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
		j.fail(checkImages, "the machine of %s is restored from an image that is none: %v", j.stateOf(h), err)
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
	case count <= j.commandsIn(h.follower.engine.Next()):
		j.fail(checkImages, "the machine of %s has applied %d commands, but is restored from an image of %d", j.stateOf(h), j.commandsIn(h.follower.engine.Next()), count)
	}
}

// checkImagesAtStart checks the images that a process finds when it starts. They
// must not be older than before.
func (j *checker) checkImagesAtStart(h *host) {
	s := j.stateOf(h)
	now := h.process.Images()
	j.checkReplaced(s, now)
	s.images = now
	if h.storeFault.any() {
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
	if !h.storeFault.corrupt { // the damage may be in a chunk
		j.checkChunks(h, now)
	}
}

// checkReplaced checks that images are replaced only by newer ones, and cover all dropped chunks.
func (j *checker) checkReplaced(s *storeState, now storage.Images) {
	was := &s.images
	switch {
	case now.Newest.Index < was.Newest.Index || now.Kept < was.Kept:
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
	if err != nil || !j.isStateAt(state, image.Index) {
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
		if state, err = list.DecodePiece(state, encoded); err != nil {
			return state, err
		}
	}
	return state, nil
}

// checkChunks checks that no chunk is missing that the image does not cover.
func (j *checker) checkChunks(h *host, images storage.Images) {
	for n := images.Kept; n < h.process.View().InMemory()/chunkEntries; n++ {
		if data, err := h.process.Chunk(n); err != nil || data == nil {
			j.fail(checkImages, "%s lacks chunk %d of its list, but keeps those from %d on: %v", j.stateOf(h), n, images.Kept, err)
		}
	}
}
