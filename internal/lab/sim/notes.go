package sim

import (
	"fmt"
	"time"

	"paxos/internal/core/notes"
	"paxos/internal/lab/history"
	"paxos/list"
	"paxos/protocol"
)

// With features.notes, clients send what an engine sends for Term, ProposeInTerm, SetMetadata and its clock.
// They do so at any server and with any term that they have had, because only the list decides on the effect.

// notesModel is the reference model of package notes. It knows the meaning of a note from its sender.
type notesModel struct {
	sent  map[string]sentNote // by payload
	term  uint64
	now   time.Time
	times []time.Time // of the commands, in order
}

// sentNote is the meaning of a note: a time, a claim, a fenced command, or metadata.
type sentNote struct {
	time     time.Time
	claims   bool
	command  []byte
	term     uint64 // of the command
	metadata *history.Setting
}

// applyNote applies a note, and returns its command if that is valid.
func (j *checker) applyNote(e list.Entry) (command []byte, valid bool) {
	m := &j.notes
	switch n, sent := m.sent[string(e.Payload)]; {
	case !sent:
		j.fail(checkValidity, "entry %d is a note that no client submitted", e.Index)
	case n.claims:
		m.term = e.Index + 1
		j.changed(termSetting(m.term))
	case n.metadata != nil:
		j.changed(*n.metadata)
	case n.command != nil:
		return n.command, n.term == m.term
	case n.time.After(m.now):
		m.now = n.time
	}
	return nil, false
}

// checkTime checks the time that a machine gets with its n-th command, from 0.
func (j *checker) checkTime(h *host, n uint64, got time.Time) {
	if times := j.notes.times; n < uint64(len(times)) && !got.Equal(times[n]) {
		j.fail(checkImages, "the machine of %v gets command %d with the time %v, want %v", h, n, got, times[n])
	}
}

// appendNote sends a note, once the cluster allows them.
func (c *serversClient) appendNote(h *host) {
	w := c.l.w
	c.doing = "appends a note"
	if !notes.Enabled(h.process.List().Front()) {
		c.ask(h, h.process.EnableNotes(), c.proceed)
		return
	}
	switch choice := c.rng.IntN(8); {
	case choice < 2:
		now := time.Unix(1e9, 0).Add(w.now - upTo(c.rng, time.Second)) // clocks differ
		c.sendNote(h, notes.Time(now), sentNote{time: now}, c.proceed)
	case choice < 4:
		c.setMetadata(h)
	case choice == 4 || c.term == 0:
		c.sendNote(h, notes.Claim(), sentNote{claims: true}, func(r *request) {
			if r.call.Err() == nil {
				w.count("terms", 1)
				c.term = r.call.Placed()[0].Index + 1
			}
			c.proceed(r)
		})
	default:
		c.appendFenced(h)
	}
}

func (c *serversClient) sendNote(h *host, note []byte, meaning sentNote, then func(*request)) {
	c.l.w.checker.notes.sent[string(note)] = meaning
	c.ask(h, h.process.AppendParts([][]byte{note}), then)
}

func (c *serversClient) setMetadata(h *host) {
	members := h.process.Members()
	value := fmt.Sprintf("of client %d at %v", c.number, c.l.w.now)
	setting := metadataSetting(h.peer.ID, value)
	answered := c.l.w.checker.requests(setting)
	c.sendNote(h, notes.Metadata(h.peer.ID, value, protocol.IDs(members.All())), sentNote{metadata: &setting}, func(r *request) {
		c.l.w.count("requests for metadata", 1)
		answered(r.call.Err())
		c.proceed(r)
	})
}

// appendFenced appends a command in the client's last term. The server's machine shows whether it was applied.
func (c *serversClient) appendFenced(h *host) {
	w, f := c.l.w, h.follower
	number := w.checker.begins(c.submitter, c.size())
	command := c.submitter.payload(number)
	f.awaited[string(command)] = false
	c.sendNote(h, notes.Fenced(c.term, command), sentNote{command: command, term: c.term}, func(r *request) {
		applied, known := f.awaited[string(command)]
		delete(f.awaited, string(command))
		switch {
		case applied:
			w.count("fenced commands applied", 1)
			fallthrough
		case r.call.Err() != nil:
			c.appended([]uint32{number}, r)
		case known && h.follower == f && r.seen(h):
			w.count("fenced commands refused", 1)
			c.refused(number)
		default: // the outcome stays unknown
			c.later()
		}
	})
}
