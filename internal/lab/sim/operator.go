package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/node"
	"paxos/list"
	"paxos/protocol"
)

// operator changes the members, one change at a time, as a person would. It sends the change to a
// server, or to an observer of the acceptors, and retries elsewhere if there is no answer. It
// starts added members and shuts down removed ones.
type operator struct {
	w      *world
	rng    *rand.Rand // of the pending change
	change *memberChange
	latest list.Members
}

// memberChange is a change of the members.
type memberChange struct {
	add      bool
	promote  bool
	id       protocol.NodeID     // of the removed or promoted member, or of an added acceptor
	address  string              // of an added list server
	kind     protocol.MemberKind // of an added list server
	via      *host
	era      int32
	call     *call
	record   func(error)   // adds the answer of call to the history
	patience time.Duration // deadline for an answer

	absent map[*host]int32 // of a removal: the eras of the voters that were down and behind at the first request
}

// operatorEvery is the operator's polling interval.
const operatorEvery = 20 * time.Millisecond

func (o *operator) busy() bool { return o.change != nil }

// members returns the latest members that any running process knows.
func (w *world) members() *list.Members {
	for _, h := range w.hosts {
		if h.up() && h.voter() {
			if m := h.process.Members(); m.Epoch > w.operator.latest.Epoch || m.Epoch == w.operator.latest.Epoch && !m.Changing() {
				w.operator.latest = m
			}
		}
	}
	return &w.operator.latest
}

// hostOf returns the host that votes under an id, nil if there is none.
func (w *world) hostOf(id protocol.NodeID) *host {
	for _, h := range w.hosts {
		if h.voter() && h.peer.ID == id {
			return h
		}
	}
	return nil
}

// mostMembers is the maximum number of voters.
const mostMembers = 8

// breakMembers adds or removes a member, preferably removing one that has lost its store.
func breakMembers(w *world, f *Fault, r *rand.Rand, _ *host) func() {
	o := &w.operator
	m := w.members()
	if o.busy() || w.impostors != nil || m.Changing() || len(m.Learners) > 0 || len(m.Voters) == 0 {
		return nil
	}
	if remove := o.dispensable(m, r); remove != 0 && r.IntN(2) == 0 {
		o.change = &memberChange{id: remove}
		w.done(f, fmt.Sprintf("member %v", remove), "is removed")
	} else if len(m.Voters) < mostMembers {
		o.change = &memberChange{add: true, id: m.Next, address: fmt.Sprintf("added-%d", f.Number)}
		w.done(f, fmt.Sprintf("member %v", m.Next), "is added")
	} else {
		return nil
	}
	o.rng = r
	o.poll()
	return nil
}

// dispensable returns a member whose removal leaves a majority with their stores:
// one that has lost its own, if any; 0 if there is none.
func (o *operator) dispensable(m *list.Members, r *rand.Rand) protocol.NodeID {
	var bad, good []protocol.NodeID
	for _, v := range m.Voters {
		if h := o.w.hostOf(v.ID); h == nil || h.lacksStore() {
			bad = append(bad, v.ID)
		} else {
			good = append(good, v.ID)
		}
	}
	switch {
	case len(m.Voters) < 2:
		return 0
	case len(bad) > 0:
		return pick(r, bad...)
	}
	return pick(r, good...)
}

// poll checks the progress of the change, and schedules the next poll.
func (o *operator) poll() {
	if o.change == nil {
		return
	}
	x := o.change
	switch {
	case x.call == nil:
		o.ask()
	case x.via.era != x.era || o.w.now > x.patience:
		x.call.Withdraw()
		x.record(x.call.Err())
		o.release()
		x.call = nil
	case x.call.Done():
		x.record(x.call.Err())
		o.answered(x.call.Err())
	}
	o.w.later(operatorEvery, o.poll)
}

// ask sends the change to a host.
func (o *operator) ask() {
	x := o.change
	if x.via == nil {
		x.via = o.pickHost()
	}
	if x.via == nil || !x.via.up() {
		x.via = nil
		return
	}
	p := x.via.process
	var setting history.Setting
	switch {
	case x.promote:
		x.call = p.PromoteMember(x.id)
		setting = promotedSetting(x.id)
	case !x.add:
		o.noteAbsent()
		x.call = p.RemoveMember(x.id)
		setting = removedSetting(x.id)
	case x.via.observer:
		x.call = p.AddAcceptor(x.id)
		setting = addedSetting(protocol.Member{ID: x.id})
	default:
		x.call = p.AddMemberAs(x.address, x.kind)
		setting = addedSetting(protocol.Member{Address: x.address, Kind: x.kind})
	}
	x.record = o.w.checker.requests(setting)
	x.era, x.patience = x.via.era, o.w.now+5*time.Second
	x.via.wakeSoon()
}

// noteAbsent records the voters that cannot confirm the pending removal unless they start again. They have
// missed a decision, so no delayed message can pass for a confirmation, except one from a witness.
func (o *operator) noteAbsent() {
	x := o.change
	if x.absent != nil {
		return
	}
	x.absent = map[*host]int32{}
	for _, h := range o.w.hosts {
		if h.voter() && !h.up() && !h.witness && h.decidedAtEnd < o.w.decided {
			x.absent[h] = h.era
		}
	}
}

// checkRemoval checks that the change at instance i does not leave
// the majority to voters that were down ever since it was requested.
func (j *checker) checkRemoval(i protocol.Instance, c *protocol.Change) {
	x := j.w.operator.change
	if x == nil || c.Settle || c.Epoch != j.members.epoch || !slices.Contains(j.members.voters, x.id) || protocol.HasMember(c.Voters, x.id) {
		return
	}
	var down voters
	for h, era := range x.absent {
		if h.era == era && protocol.HasMember(c.Voters, h.peer.ID) && j.w.hostOf(h.peer.ID) == h {
			down |= voter(h.peer.ID)
		}
	}
	if 2*down.count() >= len(c.Voters) {
		j.fail(checkMembers, "instance %s removes member %s, although %s of the %d remaining voters are down", i, x.id, down, len(c.Voters))
	}
}

// pickHost returns the host to ask: a running server, or a new observer of the acceptors.
func (o *operator) pickHost() *host {
	w := o.w
	if !w.network.streams {
		return w.newObserver()
	}
	var running []*host
	for _, h := range w.roles(protocol.RoleServer) {
		if h.up() && !(h.peer.ID == o.change.id && !o.change.add) {
			running = append(running, h)
		}
	}
	if len(running) == 0 {
		return nil
	}
	return pick(o.rng, running...)
}

func (w *world) newObserver() *host {
	w.observers++
	h := w.machine(protocol.Peer{Role: protocol.RoleLearner, ID: 1<<31 + protocol.NodeID(w.observers)})
	h.observer = true
	h.start()
	return h
}

// dismissObserver shuts the host down if it is an observer.
func (h *host) dismissObserver() {
	if h.observer {
		h.stop()
		h.gone, h.end.closed = true, true
	}
}

// release ends the use of the host that was asked.
func (o *operator) release() {
	x := o.change
	if x.via != nil {
		x.via.dismissObserver()
	}
	x.via = nil
}

// answered handles the answer to a change.
func (o *operator) answered(err error) {
	x, w := o.change, o.w
	if err != nil && !errors.Is(err, node.ErrConflict) || errors.Is(err, node.ErrUnknown) {
		w.note("the operator retries after an error: %v", err)
		o.release()
		x.call = nil // the next poll asks another host
		return
	}
	members := x.via.process.Members()
	o.release()
	o.change = nil
	switch {
	case err != nil:
		w.count("refused changes", 1)
	case x.promote:
		w.count("members promoted", 1)
	case x.add:
		w.count("members added", 1)
		o.added(x, &members)
	default:
		w.count("members removed", 1)
		w.members() // remembers the removal: at the next change, all who know of it may be down
		if h := w.hostOf(x.id); h != nil {
			h.stop()
			h.gone = true
			h.end.closed = !w.network.streams
		}
	}
}

// added starts the new member.
func (o *operator) added(x *memberChange, members *list.Members) {
	w := o.w
	role := protocol.RoleAcceptor
	if w.network.streams {
		role = protocol.RoleServer
		for _, m := range members.All() {
			if m.Address == x.address {
				x.id = m.ID
			}
		}
	}
	if w.hostOf(x.id) != nil { // the operator did not know that it was already a member
		return
	}
	h := w.newHost(protocol.Peer{Role: role, ID: x.id})
	h.witness = x.kind == protocol.KindWitness
	h.seed(members)
	h.start()
}

// A list server connects to the members in its list, and to its seeds. It gets
// seeds when it joins, and again from other servers if it falls behind for a while.

// onMembers implements Options.OnMembers.
func (h *host) onMembers(members []node.Member) {
	peers := map[protocol.NodeID]bool{}
	for _, m := range members {
		peers[m.ID] = true
	}
	for _, id := range h.seedIDs {
		peers[id] = true
	}
	h.end.peers = peers
}

func (h *host) seed(m *list.Members) { h.seedIDs = protocol.IDs(m.All()) }

// seekEvery is the interval at which list servers that are behind request the members.
const seekEvery = 2 * time.Second

// seek gives the current members to servers that missed a change, as the program does.
func (w *world) seek() {
	for _, h := range w.roles(protocol.RoleServer) {
		if h.up() && h.process.Applied() < w.decided && !h.process.Removed() {
			h.seed(w.members())
			h.process.Seed(slices.Clone(h.seedIDs))
			h.wakeSoon()
		}
	}
	w.later(seekEvery, w.seek)
}
