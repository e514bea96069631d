package torture

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"time"

	"paxos/internal/sys/system"
)

// wipeWatch is how long a round watches for what must not happen: several election timeouts.
const wipeWatch = 3 * time.Second

// foreignValue is the value that the nemesis appends to a second cluster. The clients' values are positive.
const foreignValue = -1

// asideSuffix is added to the name of an original store while an empty one takes its place.
const asideSuffix = ".original"

// wipeRound is one round of the nemesis wipe-majority.
type wipeRound struct {
	*world
	wiped, survivors []int
	down             bool    // the survivors are stopped while the wiped servers start
	list             []int64 // that all survivors had before
}

// wipeMajority is a round that replaces the stores of a majority by empty ones, and then puts them back.
func wipeMajority(ctx context.Context, w *world, r *rand.Rand) (string, error) {
	members := w.fleet.members
	order, majority := r.Perm(len(members)), len(members)/2+1
	p := &wipeRound{world: w, wiped: order[:majority], survivors: order[majority:], down: r.IntN(2) == 0}
	state := "up"
	if p.down {
		state = "down"
	}
	what := fmt.Sprintf("wiped %s, with %s %s", list(members, p.wiped), list(members, p.survivors), state)
	// A second cluster answers from another list, which must not enter the history.
	return what, w.servers.withoutClients(func() error { return p.run(ctx) })
}

func (p *wipeRound) run(ctx context.Context) error {
	if err := p.servers.awaitVoters(ctx); err != nil {
		return err
	}
	if err := p.readList(ctx); err != nil {
		return err
	}
	// The supervisor keeps the survivors, so it fails the run if one of them exits.
	defer p.supervisor.lend(p.wiped...)()
	react := p.besideSurvivors
	if p.down {
		react = p.withoutSurvivors
	}
	if err := react(ctx); err != nil {
		return err
	}
	if err := p.replaceStores(func(store, aside string) error {
		return errors.Join(os.RemoveAll(store), os.Rename(aside, store))
	}); err != nil {
		return err
	}
	return p.servers.awaitVoters(ctx)
}

// readList sets p.list. After a linearizable read, a server has the whole list itself.
func (p *wipeRound) readList(ctx context.Context) error {
	return eventually(ctx, "the list cannot be read", func(ctx context.Context) (err error) {
		// The list that is read first is the shortest, if appends are still in flight.
		for _, i := range p.survivors {
			values, err := p.servers.wholeList(ctx, i+1, readWhole)
			if err != nil {
				return err
			}
			if i == p.survivors[0] {
				p.list = values
			}
		}
		return nil
	})
}

// replaceStores kills the wiped servers, calls replace for each, and starts them.
func (p *wipeRound) replaceStores(replace func(store, aside string) error) error {
	// All end before the first one starts: an empty store must not meet the ones that it replaces.
	for _, i := range p.wiped {
		server := p.fleet.process(i)
		if err := server.Unexpected(); err != nil && !refusedStore(server) {
			return err
		}
		server.Kill()
	}
	for _, i := range p.wiped {
		store := p.fleet.members[i].spec.Store
		if err := replace(store, store+asideSuffix); err != nil {
			return err
		}
		if err := p.fleet.start(i); err != nil { // with --init, if there is no store
			return err
		}
	}
	return nil
}

// besideSurvivors wipes the majority while the survivors run. It must not found a cluster.
func (p *wipeRound) besideSurvivors(ctx context.Context) error {
	if err := p.replaceStores(os.Rename); err != nil {
		return err
	}
	return p.watch(ctx, func() error {
		if p.appendForeign(ctx) == nil {
			return errors.New("the wiped servers acknowledged an append, although an intact server is reachable")
		}
		return nil
	})
}

// withoutSurvivors lets the wiped majority found a second cluster, and then starts the survivors.
func (p *wipeRound) withoutSurvivors(ctx context.Context) error {
	takeBack := p.supervisor.lend(p.survivors...)
	defer takeBack()
	var applied uint64
	for _, i := range p.survivors {
		s, err := p.servers.cluster.Status(ctx, i+1)
		applied = max(applied, s.Applied)
		// After a kill, a server would need a leader to get the end of its list again.
		if err := errors.Join(err, p.fleet.process(i).Stop()); err != nil {
			return err
		}
	}
	if err := p.replaceStores(os.Rename); err != nil {
		return err
	}
	if err := retry(ctx, p.appendForeign); err != nil {
		return fmt.Errorf("the wiped servers found no second cluster: %w", err)
	}
	// The second cluster has decisions to offer only if it is ahead of the survivors. Each append takes an instance.
	ahead, cancel := context.WithTimeout(ctx, wipeWatch)
	defer cancel()
	for range applied {
		if p.appendForeign(ahead) != nil {
			break
		}
	}
	takeBack() // the supervisor starts them
	if err := p.watch(ctx, func() error {
		_ = p.appendForeign(ctx) // the second cluster may stop when it learns of the first
		for _, i := range p.survivors {
			if p.servers.cluster.Ready(ctx, i+1) {
				return fmt.Errorf("%s is ready beside a second cluster", p.fleet.members[i].name)
			}
		}
		return nil
	}); err != nil {
		return err
	}
	return retry(ctx, func(ctx context.Context) error {
		for _, i := range p.survivors {
			if s, err := p.servers.cluster.Status(ctx, i+1); err != nil || s.Integrity.Problem == "" {
				return errors.Join(fmt.Errorf("%s reports no problem beside a second cluster", p.fleet.members[i].name), err)
			}
		}
		return nil
	})
}

// appendForeign appends foreignValue at the first wiped server.
func (p *wipeRound) appendForeign(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	answer, err := p.servers.send(ctx, &listRequest{kind: appendOne, server: p.wiped[0] + 1, value: foreignValue})
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return failure(answer)
	}
	_, err = io.Copy(io.Discard, answer.Body) // so that the connection is reused
	return err
}

// watch calls check repeatedly for the time of wipeWatch, and then checks the survivors' own lists.
func (p *wipeRound) watch(ctx context.Context, check func() error) error {
	for end := time.Now().Add(wipeWatch); time.Now().Before(end) && ctx.Err() == nil; system.Sleep(ctx, 20*time.Millisecond) {
		if err := check(); err != nil {
			return err
		}
	}
	for _, i := range p.survivors {
		var own []int64
		err := retry(ctx, func(ctx context.Context) (err error) {
			own, err = p.servers.wholeList(ctx, i+1, readLocal)
			return err
		})
		if err == nil {
			err = keepsList(p.list, own)
		}
		if err != nil {
			return fmt.Errorf("the own list of %s: %w", p.fleet.members[i].name, err)
		}
	}
	return nil
}

// keepsList returns an error if a survivor's list was replaced or spliced. It may have grown by
// appends of clients that were in flight.
func keepsList(before, after []int64) error {
	if at := slices.Index(after, foreignValue); at >= 0 {
		return fmt.Errorf("index %d has a value of the second cluster", at)
	}
	return continues(after, before)
}
