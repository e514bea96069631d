package recovery

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/internal/core/meeting"
	"paxos/internal/folder/datadir"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/terminal"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

func number(n uint64) string { return terminal.Number(n) }

func countEntries(n uint64) string { return terminal.Count(n, "entry", "entries") }

// Survivors are the stopped stores that remain of a cluster whose majority is lost.
type Survivors struct {
	Folders   []*Folder
	DropVotes bool // apply no votes above the list

	stores []*Stopped
	whole  map[protocol.NodeID]bool // stores that can be started as they are
	latest int                      // store that has applied most; its members are those that count
	best   int                      // store that the new cluster is made from
	votes  voteSet
	cards  []meeting.Card // of the stores
}

// Look reads all stores, and adds to p what each of them has.
func (s *Survivors) Look(p *Plan) (err error) {
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close())
		}
	}()
	if err := s.readAll(p); err != nil {
		return err
	}
	if err := s.selectList(); err != nil {
		return err
	}
	if err := s.preferImage(p); err != nil {
		return err
	}
	s.reportLonger(p)
	if best, _ := s.Best(); best.imageError != nil {
		return best.imageError
	}
	if len(s.stores) > 1 {
		p.found("the list in %s is used, which is the longest usable one", s.stores[s.best].dir)
		if !s.DropVotes {
			p.found("the votes in all folders are used")
		}
	}
	if err := s.agree(p); err != nil {
		return err
	}
	all, err := s.voterSets()
	if err != nil {
		return err
	}
	p.found("voters according to the list in %s: %s", s.stores[s.latest].dir, all[0])
	if all[1].String() != all[0].String() {
		p.found("voters according to the votes above it, if these were decided: %s", all[1])
	}
	return nil
}

// readAll opens and reads all stores. The latest is the one that has applied the most instances.
func (s *Survivors) readAll(p *Plan) error {
	s.votes = voteSet{}
	s.whole = map[protocol.NodeID]bool{}
	seen := map[protocol.NodeID]*Stopped{}
	for i, f := range s.Folders {
		store, err := OpenStopped(f.dir)
		if errors.Is(err, storage.ErrCorrupt) && len(s.Folders) > 1 {
			return fmt.Errorf("%w; if every attempt fails, leave this folder out", err)
		} else if err != nil {
			return err
		}
		s.stores = append(s.stores, store)
		if err := s.fits(store, seen); err != nil {
			return err
		}
		if err := s.read(p, store); err != nil {
			return err
		}
		if store.Applied() > s.stores[s.latest].Applied() {
			s.latest = i
		}
	}
	return nil
}

// selectList selects the store that has applied most, among those with the most trusted lists.
func (s *Survivors) selectList() error {
	s.best = s.latest
	for i, store := range s.stores {
		best := s.stores[s.best]
		order := cmp.Or(cmp.Compare(store.trust(), best.trust()), cmp.Compare(store.Applied(), best.Applied()))
		if order > 0 || order == 0 && s.Folders[s.best].unwritable != nil { // its folder gets the new store
			s.best = i
		}
	}
	return refuseWitness(s.stores[s.best])
}

// trust ranks the lists from which a new cluster can be made.
type trust int

const (
	noList trust = iota // a witness provides only votes and members
	divergedList
	soundList
)

func (s *Stopped) trust() trust {
	switch {
	case isWitness(s):
		return noList
	case s.verdict.State == datadir.Diverged:
		return divergedList
	}
	return soundList
}

// reportLonger adds to p the entries that only a less trusted store has applied.
func (s *Survivors) reportLonger(p *Plan) {
	if best, latest := s.stores[s.best], s.stores[s.latest]; latest.trust() < best.trust() && latest.Length() > best.Length() {
		why := "the witness in %s has applied them, but keeps no values"
		if !isWitness(latest) {
			why = "the store in %s has applied them, but has differed from a majority"
		}
		p.lose("the decided values of entries %s to %s, unless votes or an image have them: "+why, number(best.Length()), number(latest.Length()-1), latest.dir)
	}
}

// fits returns an error unless the stores belong to different members of one cluster.
func (s *Survivors) fits(store *Stopped, seen map[protocol.NodeID]*Stopped) error {
	id := store.Identity()
	switch other := checkSame(store.dir, cardOf(store), s.stores[0].dir, cardOf(s.stores[0])); {
	case id.Role != protocol.RoleServer:
		return fmt.Errorf("%w: %s is the store of %s; only a list server can start a new cluster", storage.ErrForeign, store.dir, id)
	case other != nil:
		return fmt.Errorf("%w; %s", other, adviseOnPair(store, s.stores[0], leaveEitherOut))
	case seen[id.ID] != nil:
		return fmt.Errorf("%w: %s and %s are both stores of server %s; %s",
			storage.ErrForeign, seen[id.ID].dir, store.dir, id.ID, adviseOnPair(store, seen[id.ID], "name only the latest one"))
	case store.Head() == nil:
		return fmt.Errorf("%s: the store has no list yet; leave it out", store.dir)
	}
	seen[id.ID] = store
	return nil
}

// read collects the votes and bindings of a store, including those after damage, reads its images,
// and adds to p what it has.
func (s *Survivors) read(p *Plan, store *Stopped) error {
	if err := store.Settle(p); err != nil && store.imageError == nil {
		return err // if only the list is unusable, the votes still count
	}
	above, last := 0, store.Applied() // votes above the list
	take := func(v protocol.Vote) {
		if v.Instance > store.Applied() {
			above, last = above+1, max(last, v.Instance)
		}
		v.Value = append(protocol.Value{}, v.Value...)
		s.votes.add(v)
	}
	for _, v := range store.Votes() {
		take(v)
	}
	bindings := store.Pins()
	l, err := store.Log(func(rec protocol.Record) {
		switch rec := rec.(type) {
		case *protocol.Voted:
			take(rec.Vote)
		case *protocol.StoreBound:
			bindings = append(bindings, rec.Pin)
		}
	})
	if err != nil {
		return err
	}
	own := protocol.StoreBinding{Acceptor: store.Identity().ID, Store: store.Identity().Store}
	if err := s.checkFounding(store, append(bindings, own)); err != nil {
		return err
	}
	s.whole[store.Identity().ID] = l.usable() && store.verdict.Fit() && !store.lacksIdentity()
	p.found("%s", store.About())
	store.reportVerdict(p)
	if named := store.Images(); named.Newest.Index > 0 {
		p.found("  an image of the program's state covers the first %s entries; list chunks before entry %s were removed",
			number(named.Newest.Index), number(named.Kept*protocol.ChunkEntries))
	}
	p.found("  votes above the list: %d, up to instance %s; it is unknown which were decided", above, last)
	if l.Gap != nil {
		p.found("  it cannot be started: %s: %s", l.Gap.File, l.Gap.Detail)
	}
	if l.Damage != nil {
		p.found("  log damaged: %s at offset %d: %s; all readable records are used", l.Damage.File, l.Damage.Offset, l.Damage.Detail)
		p.lose("the votes of server %s in the damaged part of its log: they may have been acknowledged; "+
			"their instances may get an older vote, or none", store.Identity().ID)
	}
	return nil
}

// Best returns the store that the new cluster is made from, and its folder.
func (s *Survivors) Best() (*Stopped, *Folder) { return s.stores[s.best], s.Folders[s.best] }

// Close closes the stores.
func (s *Survivors) Close() error {
	var errs []error
	for _, store := range s.stores {
		errs = append(errs, store.Close())
	}
	return errors.Join(errs...)
}

// Listens reports whether a process accepts TCP connections at an address.
func Listens(p platform.Platform, address string) bool {
	p.AwaitName(context.Background(), address)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	c, err := p.Dial(ctx, address, address)
	if err == nil {
		c.Close()
	}
	return err == nil
}

// Votes are the votes above the list, which may not have been decided.
type Votes struct {
	all   voteSet
	from  *Stopped // has the list
	Adopt bool     // apply them
}

// Votes returns the votes of all survivors.
func (s *Survivors) Votes() *Votes {
	v := &Votes{all: s.votes, Adopt: !s.DropVotes}
	if len(s.stores) > 0 {
		v.from = s.stores[s.best]
	}
	return v
}

// apply applies the votes to a list, and adds the consequences to p.
func (v *Votes) apply(p *Plan, s *list.State) {
	from := s.Applied() + 1
	a := v.all.applyTo(s, v.from, v.Adopt)
	switch {
	case a.Votes > 0:
		p.step("apply the votes of instances %s to %s to the list, each with the highest ballot: %s. "+
			"They may have been acknowledged, or never decided; if a lost server voted in a higher ballot, a different value may have been decided", from, a.Last, countEntries(a.Added))
	case !v.Adopt && a.Behind > 0:
		p.lose("the votes for %s from %s on (--votes drop): they may have been acknowledged", terminal.Count(a.Behind, "instance", "instances"), from)
	}
	if _, voted := v.all[a.Hole]; v.Adopt && voted {
		p.lose("the votes for %s from %s on, where a large value lacks its data: they may have been acknowledged", terminal.Count(a.Behind, "instance", "instances"), a.Hole)
	} else if v.Adopt && a.Behind > 0 {
		p.lose("the votes for %s after instance %s, for which no survivor voted: they may have been acknowledged", terminal.Count(a.Behind, "instance", "instances"), a.Hole)
	}
}

// Stores of one cluster agree: a number has one store (rule 10), and an instance has one
// value, so the shorter list is a prefix of the longer one. Folders that do not agree belong
// to two clusters with the same name, the second of which was created after the first was
// discarded. Their votes must not be mixed.

// agree returns an error if the last entries of a list contradict the best one. Sound
// lists that agree with it can lend it chunks.
func (s *Survivors) agree(p *Plan) error {
	best, _ := s.Best()
	for i, other := range s.stores {
		if i == s.best || other.Length() == 0 || isWitness(other) {
			continue
		}
		err := compare(best, other)
		if errors.Is(err, storage.ErrCorrupt) || errors.Is(err, storage.ErrImages) || errors.Is(err, list.ErrTrimmed) {
			p.found("  the end of the list in %s cannot be compared with the selected one: %v", other.dir, err)
			continue
		}
		if err != nil {
			return err
		}
		if other.trust() == soundList { // the end of a diverged list may agree, although an earlier entry differs
			best.intactCopies = append(best.intactCopies, other)
		}
	}
	return nil
}

// compare compares the last entry of the older list with the same entry of the other one. best has
// the newer list unless it was selected for its image.
func compare(best, other *Stopped) error {
	if best.Applied() < other.Applied() {
		best, other = other, best
	}
	if other.Length() == 0 {
		return nil
	}
	last := other.Length() - 1
	if best.Length() <= last {
		return contradictionError(best, other, fmt.Sprintf("%d entries at instance %s, and %d at instance %s",
			best.Length(), best.Applied(), other.Length(), other.Applied()))
	}
	want, err := other.entry(last)
	if err != nil {
		return err
	}
	got, err := best.entry(last)
	if err != nil {
		return err
	}
	if !bytes.Equal(got, want) {
		return contradictionError(best, other, fmt.Sprintf("entry %d is %.50q in one, %.50q in the other", last, got, want))
	}
	return nil
}

func contradictionError(a, b *Stopped, how string) error {
	return fmt.Errorf("%w: the lists in %s and %s contradict each other (%s): the folders belong to two clusters with the same name; name those of one cluster only",
		storage.ErrForeign, a.dir, b.dir, how)
}

// entry returns an entry of the list, which must have it. The error wraps
// storage.ErrImages if the entry was dropped.
func (s *Stopped) entry(index uint64) (entry []byte, err error) {
	view, err := s.view()
	if err != nil {
		return nil, err
	}
	err = view.Read(index, list.NewChunkCache(s.checkedOrCopiedChunk, 0), func(_ uint64, _ int, block []byte) error {
		payload, _, _ := protocol.NextPayload(block) // Read has checked it
		if (list.Entry{Payload: payload, Part: protocol.StartsWithPart(block)}).Erased() {
			return list.ErrTrimmed
		}
		entry = bytes.Clone(payload)
		return errEnough
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return entry, err
}
