package membership

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"paxos/internal/sys/config"
	"paxos/list"
	"paxos/protocol"
)

// ErrConflict is returned for a change that is impossible, or impossible now.
var ErrConflict = errors.New("membership change not possible")

// MaxAdded is how many more acceptors a cluster may have
// than at its start: messages have space for their bindings.
const MaxAdded = 8

// Plan returns the next change on the way to the requested membership, or done if the members
// are as requested.
type Plan func(*list.Members) (c protocol.Change, done bool, err error)

// Request is a requested change of the members.
type Request struct {
	Plan  Plan
	Force bool // do not check that a majority of the new voters is reachable and up to date
}

// AddServer adds the list server at an address as a learner. Unless its kind is
// protocol.KindLearner, it requests its vote once it has caught up.
func AddServer(address string, kind protocol.MemberKind) Plan {
	return func(m *list.Members) (c protocol.Change, done bool, err error) {
		for _, x := range staying(m) {
			switch {
			case x.Address != address && config.SameAddress(x.Address, address):
				return c, false, fmt.Errorf("%w: %s is member %d already, spelled %s", ErrConflict, address, x.ID, x.Address)
			case x.Address == address && x.Kind != kind:
				return c, false, fmt.Errorf("%w: %s is member %d already, %s", ErrConflict, address, x.ID, describe(x.Kind))
			case x.Address == address:
				return c, true, nil
			case x.Kind == protocol.KindWitness && kind == protocol.KindWitness:
				return c, false, fmt.Errorf("%w: member %d is a witness, and a cluster can have only one; remove it first", ErrConflict, x.ID)
			}
		}
		return addition(m, protocol.Member{ID: m.Next, Address: address, Kind: kind})
	}
}

// staying returns the members without those that a pending change removes.
func staying(m *list.Members) []protocol.Member { return slices.Concat(m.Voters, m.Learners) }

func describe(k protocol.MemberKind) string {
	if k == "" {
		return "which votes once it has caught up"
	}
	return "a " + string(k)
}

// Promote makes a member of kind learner an ordinary one, which requests its vote once it has caught up.
func Promote(id protocol.NodeID) Plan {
	return func(m *list.Members) (c protocol.Change, done bool, err error) {
		if id != 0 && m.Witness() == id {
			return c, false, fmt.Errorf("%w: member %d is a witness and has no state; remove it, and add a new member", ErrConflict, id)
		}
		return edit(m, id, func(x *protocol.Member) { x.Kind = "" })
	}
}

// AddAcceptor adds an acceptor of the multicast roles as a learner.
func AddAcceptor(id protocol.NodeID) Plan {
	return func(m *list.Members) (c protocol.Change, done bool, err error) {
		if all := m.All(); len(all) >= len(m.First)+MaxAdded && !protocol.HasMember(all, id) {
			return c, false, fmt.Errorf("%w: a cluster that began with %d acceptors can have at most %d", ErrConflict, len(m.First), len(m.First)+MaxAdded)
		}
		return addition(m, protocol.Member{ID: id})
	}
}

// Remove removes a member.
func Remove(id protocol.NodeID) Plan {
	return func(m *list.Members) (c protocol.Change, done bool, err error) {
		switch {
		case !id.Valid() || id >= m.Next:
			return c, false, fmt.Errorf("%w: there never was a member %d", ErrConflict, id)
		case !protocol.HasMember(m.All(), id):
			return c, true, nil
		case len(m.Voters) == 1 && m.Voters[0].ID == id:
			return c, false, fmt.Errorf("%w: member %d is the only voter", ErrConflict, id)
		case !slices.ContainsFunc(m.FullVoters(), func(x protocol.Member) bool { return x.ID != id }):
			return c, false, fmt.Errorf("%w: without member %d, only the witness would vote, which cannot lead", ErrConflict, id)
		}
		others := func(list []protocol.Member) []protocol.Member {
			return slices.DeleteFunc(slices.Clone(list), func(x protocol.Member) bool { return x.ID == id })
		}
		return protocol.Change{Epoch: m.Epoch, Voters: others(m.Voters), Learners: others(m.Learners), Next: m.Next}, false, nil
	}
}

// Renew removes a member, and adds a learner of its kind at its address. As one change, it
// never leaves the address without a member, which would look like an operator's removal.
func Renew(id protocol.NodeID) Plan {
	return func(m *list.Members) (c protocol.Change, done bool, err error) {
		// This is checked for the epoch of the change, so two of three voters cannot both pass.
		if protocol.HasMember(m.Voters, id) && len(m.Voters) < 3 {
			return c, false, fmt.Errorf("%w: the other voters are no majority without member %d", ErrConflict, id)
		}
		if c, done, err = Remove(id)(m); done || err != nil {
			return c, done, err
		}
		for _, x := range staying(m) {
			if x.ID == id {
				x.ID = c.Next
				c.Learners = append(c.Learners, x)
				c.Next++
			}
		}
		return c, false, nil
	}
}

// Move changes the address of a member.
func Move(id protocol.NodeID, address string) Plan {
	return func(m *list.Members) (c protocol.Change, done bool, err error) {
		return edit(m, id, func(x *protocol.Member) { x.Address = address })
	}
}

// edit returns the change that edits a member where it is. done is set if that changes nothing.
func edit(m *list.Members, id protocol.NodeID, change func(*protocol.Member)) (c protocol.Change, done bool, err error) {
	if !protocol.HasMember(staying(m), id) {
		return c, false, fmt.Errorf("%w: there is no member %d", ErrConflict, id)
	}
	done = true
	edited := func(list []protocol.Member) []protocol.Member {
		list = slices.Clone(list)
		for i, before := range list {
			if before.ID == id {
				change(&list[i])
				done = done && list[i] == before
			}
		}
		return list
	}
	c = protocol.Change{Epoch: m.Epoch, Voters: edited(m.Voters), Learners: edited(m.Learners), Next: m.Next}
	return c, done, nil
}

// Promotion returns the change that makes a learner a voter.
func Promotion(members *list.Members, id protocol.NodeID) protocol.Change {
	c := protocol.Change{Epoch: members.Epoch, Voters: slices.Clone(members.Voters), Next: members.Next}
	for _, x := range members.Learners {
		if x.ID == id {
			c.Voters = append(c.Voters, x)
		} else {
			c.Learners = append(c.Learners, x)
		}
	}
	slices.SortFunc(c.Voters, func(a, b protocol.Member) int { return cmp.Compare(a.ID, b.ID) })
	return c
}

// addition returns the change that makes x a learner. done is set if it already is a member.
func addition(members *list.Members, x protocol.Member) (c protocol.Change, done bool, err error) {
	switch {
	case protocol.HasMember(staying(members), x.ID):
		return c, true, nil
	case x.ID < members.Next:
		return c, false, fmt.Errorf("%w: id %d was used before, and its promises are lost; the next free id is %d", ErrConflict, x.ID, members.Next)
	case x.ID-members.Next > maxIDGap:
		return c, false, fmt.Errorf("%w: id %d is far above the ids in use; the next free id is %d", ErrConflict, x.ID, members.Next)
	case len(members.All()) >= protocol.MaxAcceptors:
		return c, false, fmt.Errorf("%w: a cluster can have at most %d members", ErrConflict, protocol.MaxAcceptors)
	}
	return protocol.Change{
		Epoch: members.Epoch, Voters: members.Voters, Next: x.ID + 1,
		Learners: append(slices.Clone(members.Learners), x),
	}, false, nil
}

// maxIDGap limits the ids that an addition may leave unused, because they can never be used later.
const maxIDGap = 1000

// IsMajority reports whether some members can decide the instances after the applied one. Those without a vote do not count.
func IsMajority(voters *protocol.Membership, ids []protocol.NodeID, applied protocol.Instance) bool {
	var tally protocol.Tally
	for _, id := range ids {
		if voters.All().Contains(id) {
			tally = voters.Add(tally, id)
		}
	}
	return voters.Covers(tally, applied)
}
