package recovery

import (
	"context"
	"errors"
	"fmt"

	"paxos/internal/core/meeting"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// An equal cluster id does not show that two lists are one, and neither do equal
// entries, which may be trimmed. That needs an equal protocol.FoundingID.

// Founding returns the founding that the store belongs to, or 0 if it is unknown.
func (s *Stopped) Founding() protocol.FoundingID { return s.founding }

func (s *backupSource) Founding() protocol.FoundingID {
	if s == nil { // in a fetchedSource before Prepare
		return 0
	}
	return s.header.Founding
}

func cardOf(s Source) meeting.Card {
	return meeting.Card{Cluster: s.Cluster(), Founding: s.Founding()}
}

func (j *Join) clusterCard() meeting.Card {
	return meeting.Card{Cluster: j.cluster, Founding: j.Cluster.Founding()}
}

// checkSame returns an error if two things, which are named for people, are known to belong to two clusters.
func checkSame(a string, ofA meeting.Card, b string, ofB meeting.Card) error {
	const remedy = "these are two clusters with the same name or addresses; use the folders and backups of one only"
	switch {
	case meeting.Meet(ofA, ofB).Relation != meeting.Other:
		return nil
	case ofA.Cluster != ofB.Cluster:
		return fmt.Errorf("%w: %s belongs to cluster %s, %s to cluster %s; use a list of the same cluster", storage.ErrForeign, a, ofA.Cluster, b, ofB.Cluster)
	case ofA.Founding.Differs(ofB.Founding):
		return fmt.Errorf("%w: %s belongs to founding %s, %s to founding %s: %s", storage.ErrForeign, a, ofA.Founding, b, ofB.Founding, remedy)
	}
	return fmt.Errorf("%w: %s and %s know different stores for one server: %s", storage.ErrForeign, a, b, remedy)
}

// checkFounding returns an error if the source is known to be of another cluster.
func (j *Join) checkFounding() error {
	return checkSame("the list", cardOf(j.Source), "the running cluster", j.clusterCard())
}

// isUnfit reports whether a source is a store whose list may differ from that of its own cluster.
func isUnfit(s Source) bool {
	store, ok := s.(*Stopped)
	return ok && !store.verdict.Fit()
}

// planList chooses what the new store begins with: a list that is fetched from
// the running cluster, if it fits, or else nothing, like a server with --join.
//
// Nothing shows that another source is a prefix of the cluster's history. After all servers were put back to a snapshot, a
// later backup or store has their ids, and may even have their values, but in other instances. The member would skip those instances.
func (j *Join) planList(ctx context.Context, p *Plan) error {
	_, fetched := j.Source.(*fetchedSource)
	j.empty = !fetched
	if isUnfit(j.Source) || meeting.Meet(cardOf(j.Source), j.clusterCard()).Relation != meeting.Same {
		return nil
	}
	return j.Source.Whole(ctx, p) // the operator must learn of damage even in a source that is not used
}

// create makes the new store, and closes the source.
func (j *Join) create(dir string, want storage.Identity) error {
	if !j.empty {
		return create(dir, want, j.Source)
	}
	var first []protocol.Member
	for _, m := range j.members.First {
		first = append(first, protocol.Member{ID: m.ID, Address: m.Address})
	}
	return errors.Join(createEmpty(dir, want, first), j.Source.Close())
}

// planEmpty explains a store that begins without the source's list.
func planEmpty(p *Plan, s Source) {
	switch {
	case isUnfit(s):
		p.found("the store of this list cannot be started, so the list may differ from the cluster's")
	case s.Founding() == 0:
		p.found("this list has no founding id, so it may be that of another cluster with the same name")
	default:
		p.found("only the running servers are known to have the cluster's present history")
	}
	p.step("create an empty store instead of using this list; the server gets all entries from the others")
}

// createEmpty makes the store of a server that joins the cluster with these first members.
func createEmpty(dir string, want storage.Identity, first []protocol.Member) error {
	head := list.New(list.Options{Members: list.FirstMembers(first)}).AppendHead(nil)
	_, err := storage.Create(storage.Options{Dir: dir, Want: want}, storage.Contents{Head: head})
	return err
}

// planList chooses what the new store begins with. No cluster can be asked here, so a server
// compares the source's founding id with its peers' when it starts. Without an id, it begins empty.
func (r *Reissue) planList(ctx context.Context, p *Plan) error {
	from, stopped := r.Source.(*Stopped)
	shown := r.Source.Founding() != 0 || stopped && from.dir == r.Folder.dir
	switch {
	case r.Want.Role == protocol.RoleServer && (!shown || isUnfit(r.Source)):
		r.empty = true
		planEmpty(p, r.Source)
		return nil
	case !shown:
		p.found("multicast roles have no founding id: make sure that the list is not from another cluster with the same name")
	}
	p.found("no cluster is asked: if its members were ever put back to a snapshot, the list must not be from before that rollback")
	if stopped {
		if err := from.settle(p); err != nil {
			return err
		}
	}
	if err := r.Source.Whole(ctx, p); err != nil {
		return err
	}
	p.step("create a new store for %s %s with this list, a new store id, and no promises or votes", r.Want.Role, r.Want.ID)
	return nil
}

// create makes the new store, and closes the source.
func (r *Reissue) create(dir string) error {
	if !r.empty {
		return create(dir, r.Want, r.Source)
	}
	state, err := list.RestoreState(r.Source.Head(), list.Options{})
	if err == nil {
		err = createEmpty(dir, r.Want, state.Members().First)
	}
	return errors.Join(err, r.Source.Close())
}

// checkFounding returns an error unless a store, which has the given bindings, is shown to
// belong to the cluster of those that were read before it: by its founding id, or by a common binding.
func (s *Survivors) checkFounding(store *Stopped, bindings []protocol.StoreBinding) error {
	card := cardOf(store)
	card.Member = store.Identity().ID
	card.Stores = meeting.StoresOf(bindings)
	card.Used = true
	shown := len(s.cards) == 0
	for i, other := range s.cards {
		if err := checkSame(store.dir, card, s.stores[i].dir, other); err != nil {
			return fmt.Errorf("%w; %s", err, adviseOnPair(store, s.stores[i], leaveEitherOut))
		}
		for _, b := range bindings { // even in one cluster, such stores may have decided different values (rule 10)
			if bound := other.Stores[b.Acceptor]; bound != 0 && bound != b.Store {
				return fmt.Errorf("%w: by %s server %s has store %s, by %s store %s: the folders may belong to two clusters with the same name; %s",
					storage.ErrForeign, s.stores[i].dir, b.Acceptor, bound, store.dir, b.Store, adviseOnPair(store, s.stores[i], leaveEitherOut))
			}
		}
		shown = shown || meeting.Meet(card, other).Relation == meeting.Same
	}
	if s.cards = append(s.cards, card); shown {
		return nil
	}
	return fmt.Errorf("%w: %s and %s have neither a founding id nor a store binding in common, so they may belong to two clusters with the same name; %s",
		storage.ErrForeign, store.dir, s.stores[0].dir, adviseOnPair(store, s.stores[0], leaveEitherOut))
}

const leaveEitherOut = "leave one of them out"

// adviseOnPair returns the remedy for two stores that do not fit together. An empty store can always be left out.
// It is what remains of a founder that was started on an emptied folder, or of a rebuild that has fetched nothing yet.
func adviseOnPair(a, b *Stopped, otherwise string) string {
	for _, store := range []*Stopped{a, b} {
		if store.isEmpty() {
			return fmt.Sprintf("the store in %s has no values or votes, so leave it out", store.dir)
		}
	}
	return otherwise
}

// isEmpty reports whether a store is known to hold no value. One that has applied nothing may have the only votes for some values.
func (s *Stopped) isEmpty() bool {
	if s.Applied() > 0 {
		return false
	}
	votes, damage, err := s.Above()
	return votes == 0 && damage == nil && err == nil
}

// bind ties an import to the founding of its cluster, if that is known.
func (j *Journal) bind(id protocol.FoundingID) error {
	switch {
	case j.Founding == "" && id != 0:
		j.Founding = id.String()
		return j.Save()
	case j.Founding == "" || j.Founding == id.String():
		return nil
	case id == 0:
		return fmt.Errorf("%s is the journal of an import into founding %s, and the server has not reported its founding; try again when all servers run this release", j.path, j.Founding)
	}
	return j.otherList("founding", j.Founding, id.String())
}
