package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/internal/discovery"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/sys/config"
	"paxos/internal/sys/system"
	"paxos/storage"
)

const (
	rebuildPause = 500 * time.Millisecond // at least, between two attempts

	// badBlockPatience is how long a start reads a bad block again before it gives the store up.
	badBlockPatience = 10 * time.Second
	// headSlice is how long it asks the peers for an unreadable head meanwhile, between two reads.
	headSlice = 2 * time.Second
)

// startState is what a start does next to get an open store. starter.step has the transitions.
type startState uint8

const (
	puttingBack startState = iota // puts a half-moved store back; every start begins here
	openingOnce                   // opens the store, without Options.AutoRebuild; askingPeers to waiting need that option
	askingPeers                   // finds out whether a folder without a store has had one
	opening                       // opens or creates the store, unless the folder is known to need a rebuild
	rereading                     // gives a bad block time to pass
	rebuilding                    // has the member replaced, and moves the store aside
	refused                       // gives the rebuild up, because waiting would not help
	reopening                     // opens a store that is marked as failed, while its rebuild has to wait
	waiting                       // pauses before the next round, which begins with opening
	finished                      // the node has started on its store, or the start has failed
)

// starter is what the states of one start pass on to each other.
type starter struct {
	*rebuilder
	patientUntil time.Time // see badBlockPatience
	began        time.Time // of this round
	cause        error     // why the store is not open
	obstacle     error     // why the last attempt to rebuild it has failed
	mayOpen      bool      // the store was marked as failed before that attempt; it may still work
}

// openRepaired is openStore, with the repairs that need peers before the node runs.
func (e *Engine) openRepaired(ctx context.Context, first config.Servers) (err error) {
	s := &starter{
		rebuilder:    &rebuilder{engine: e, options: &e.options, first: first},
		patientUntil: time.Now().Add(badBlockPatience),
	}
	for state := puttingBack; state != finished; {
		state, err = s.step(ctx, state)
	}
	if err != nil && s.claim != nil { // after a success, watch releases the claim
		s.claim.Release()
	}
	return err
}

// step does the work of a state, and returns the next one. Only finished comes with an error.
func (s *starter) step(ctx context.Context, state startState) (startState, error) {
	switch state {
	case puttingBack:
		return s.putBack()
	case openingOnce:
		return finished, s.open(ctx)
	case askingPeers:
		if err := s.expectIfStartedBefore(ctx); err != nil {
			return finished, err
		}
		return opening, nil
	case opening:
		return s.beginRound(ctx)
	case rereading:
		if system.Sleep(ctx, rebuildPause) == nil {
			return opening, nil
		}
		return finished, fmt.Errorf("%w; not rebuilt: the block may still become readable: %w", datadir.Automatic.Err(s.cause), context.Cause(ctx))
	case rebuilding:
		return s.tryRebuild(ctx)
	case refused:
		return finished, s.giveUp(ctx)
	case reopening:
		// The others may need this store's vote for a majority. If it opens, watch continues the attempts.
		if s.cause = s.open(ctx); !needsRebuild(s.cause) {
			return finished, s.cause
		}
		return waiting, nil
	case waiting:
		s.remind(ctx, s.cause, s.obstacle)
		// A round may make a peer read its whole store, so the pause is at least as long as the round.
		if system.Sleep(ctx, max(rebuildPause, time.Since(s.began))) == nil {
			return opening, nil
		}
		return finished, fmt.Errorf("%w; not rebuilt: %w: %w", datadir.Automatic.Err(s.cause), s.obstacle, context.Cause(ctx))
	}
	panic(fmt.Sprintf("engine: the start has no step for state %d", state))
}

// putBack is the state puttingBack. It needs no option: an operator may have removed AutoRebuild after the crash.
func (s *starter) putBack() (startState, error) {
	o := s.options
	if s.verdict().State == datadir.HalfMoved {
		folder, err := rebuilds.Lock(o.Dir) // puts the store back
		if err != nil {
			return finished, err
		}
		_ = folder.Close() // otherwise the store does not open
	}
	if !o.AutoRebuild {
		return openingOnce, nil
	}
	s.engine.rebuilder = s.rebuilder
	claims := new(rebuilds.Claims)
	if o.host != nil {
		claims = &o.host.claims
	}
	s.claim = claims.New(o.Dir)
	return askingPeers, nil
}

// expectIfStartedBefore keeps Init and Join from formatting the folder of a node that has run before.
// It records that in the folder, where it also holds for a later start at which no peer answers.
func (s *starter) expectIfStartedBefore(ctx context.Context) error {
	o := s.options
	if _, err := storage.ReadIdentity(o.Dir); o.creation() == notCreated || !errors.Is(err, ErrNoStore) || o.expectsRebuild() {
		return nil
	}
	if started, err := s.rescue().StartedBefore(ctx, s.first); !started {
		return err
	}
	return rebuilds.Expect(o.Dir)
}

// beginRound is the state opening.
func (s *starter) beginRound(ctx context.Context) (startState, error) {
	s.began = time.Now()
	s.relieve(ctx) // a full disk may have ended the last process
	switch s.cause = s.openUnmarked(ctx); {
	case !needsRebuild(s.cause): // also if the store is open
		return finished, s.cause
	case s.rebuilt() && diskread.IsBadBlock(s.cause): // a further new store would fail, too
		return finished, s.cause
	case s.mayPass(s.cause):
		return rereading, nil
	}
	return rebuilding, nil
}

// tryRebuild is the state rebuilding.
func (s *starter) tryRebuild(ctx context.Context) (startState, error) {
	// Read the verdict first: the rebuild may itself set the mark Failed, on a store that does not open.
	s.mayOpen = s.verdict().State == datadir.Failed
	switch s.obstacle = s.rebuild(ctx, s.cause); {
	case s.obstacle == nil: // the folder is empty, so the node joins
		return opening, nil
	case discovery.IsRefusal(s.obstacle):
		return refused, nil
	case errors.As(s.obstacle, new(folderError)):
		return finished, fmt.Errorf("rebuild the store in %s: %w; check the disk and its free space", s.options.Dir, s.obstacle)
	case s.mayOpen:
		return reopening, nil
	}
	return waiting, nil
}

// giveUp is the state refused. It returns nil if the store opens after all.
func (s *starter) giveUp(ctx context.Context) error {
	if !errors.Is(s.obstacle, rebuilds.ErrNoRoom) { // with more space, the rebuild continues
		datadir.Unmark(s.options.Dir, s.storeID()) // an operator's next start is as without the option
	}
	cause := s.cause
	if s.mayOpen { // a block that could not be read may have returned
		if cause = s.open(ctx); cause == nil {
			return nil
		}
	}
	if len(s.first) > 1 { // the refusal has the remedy; a node without peers may be at its first start
		cause = datadir.Automatic.Err(cause)
	}
	return fmt.Errorf("%w; not rebuilt: %w", cause, s.obstacle)
}

// mayPass reports whether damage is a bad block that should be read again.
func (s *starter) mayPass(damage error) bool {
	return diskread.IsBadBlock(damage) && time.Now().Before(s.patientUntil)
}

// openUnmarked is open, unless the folder is known to need a rebuild.
func (s *starter) openUnmarked(ctx context.Context) error {
	o := s.options
	// storage.Open ignores the marks Mismatched and Failed, so they are checked here. Without a store, this check heeds only an interruption.
	if verdict := s.verdict(); verdict.Interrupted() || verdict.Err != nil && datadir.HasStore(o.Dir) {
		return verdict.Err
	}
	if _, err := storage.ReadIdentity(o.Dir); errors.Is(err, ErrNoStore) && !s.mayCreate() { // also for a member that is not among its Peers
		return err
	}
	return s.open(ctx)
}

// mayCreate reports whether the next attempt may create a store.
func (s *starter) mayCreate() bool {
	switch s.attempt().creation {
	case byRebuild:
		return true
	case notCreated:
		return false
	}
	// A folder that has had a store gets a new one only after its member was replaced (rule 10).
	return !s.options.expectsRebuild()
}

// open opens the store. If the values in its head are damaged, it first gets them from a peer.
func (s *starter) open(ctx context.Context) error {
	for {
		damage := s.engine.openStore(ctx, s.attempt())
		if !errors.Is(damage, ErrDamaged) {
			return damage
		}
		readAgain := s.mayPass(damage)
		repaired, err := storage.RepairHead(storage.Options{Dir: s.options.Dir}, func(head []byte) error {
			s.options.Log.Warn("the head of the list is damaged; asking the peers for its values", "error", datadir.Automatic.Err(damage))
			if !readAgain {
				return s.rescue().RepairHead(ctx, head)
			}
			// The peers may be down for the same reason, and the disk may return before they do.
			briefly, cancel := context.WithTimeout(ctx, headSlice)
			defer cancel()
			return s.rescue().RepairHead(briefly, head)
		})
		switch {
		case err != nil && readAgain && system.Sleep(ctx, rebuildPause) == nil:
			continue
		case err != nil:
			return fmt.Errorf("%w; not repaired from a peer: %w", damage, err)
		case !repaired: // the damage is elsewhere
			return damage
		}
		s.options.Log.Info("repaired the head of the list")
		return s.engine.openStore(ctx, s.attempt())
	}
}
