package list

import (
	"cmp"
	"container/list"
	"maps"
	"slices"

	"paxos/protocol"
)

// session is the state of a client session. It belongs to a random nonce
// of at least 96 bits, so clients with the same --id do not share one.
type session struct {
	id      protocol.SessionID
	nonce   protocol.Nonce
	last    protocol.Seq // last applied seq, 0 if none
	used    uint64       // the use counter at the last use
	results results

	place *list.Element // in sessions.byUse
}

// sessions holds the open sessions, at most limit.
type sessions struct {
	limit   int
	nextID  protocol.SessionID // ids are assigned in ascending order and never reused
	uses    uint64             // counts opens and applied runs, to determine the next eviction
	byID    map[protocol.SessionID]*session
	byNonce map[protocol.Nonce]*session
	byUse   *list.List // of *session, least recently used first
}

func newSessions(limit int) sessions {
	return sessions{
		limit:   limit,
		nextID:  1,
		byID:    make(map[protocol.SessionID]*session),
		byNonce: make(map[protocol.Nonce]*session),
		byUse:   list.New(),
	}
}

// open returns the session that n opened. If it does not exist, or no longer
// does, it is opened, and above the limit it replaces the least recently used
// one. All replicas count the same uses, so they evict the same session.
func (t *sessions) open(n protocol.Nonce) *session {
	ses := t.byNonce[n]
	if ses == nil {
		if len(t.byID) >= t.limit {
			t.evict(t.byUse.Front().Value.(*session))
		}
		ses = &session{id: t.nextID, nonce: n}
		t.nextID++
		t.add(ses)
	}
	t.use(ses)
	return ses
}

// use makes ses the newest.
func (t *sessions) use(ses *session) {
	t.uses++
	ses.used = t.uses
	t.byUse.MoveToBack(ses.place)
}

// add adds a session as the newest.
func (t *sessions) add(ses *session) {
	t.byID[ses.id], t.byNonce[ses.nonce] = ses, ses
	ses.place = t.byUse.PushBack(ses)
}

func (t *sessions) evict(ses *session) {
	delete(t.byID, ses.id)
	delete(t.byNonce, ses.nonce)
	t.byUse.Remove(ses.place)
}

// inOrder returns the sessions in ascending order of id.
func (t *sessions) inOrder() []*session {
	return slices.SortedFunc(maps.Values(t.byID), func(x, y *session) int { return cmp.Compare(x.id, y.id) })
}
