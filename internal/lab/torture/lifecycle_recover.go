package torture

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/sys/system"
	"paxos/server/listclient"
)

const (
	// standstill is how long a cluster gets to become whole before the operator reads its messages.
	standstill = 12 * time.Second
	// reminder is how much longer the operator waits before it reports a broken promise. Logs repeat a wait every 30 s.
	reminder = 35 * time.Second
	// maxRemedies limits the attempts in a round.
	maxRemedies = 3 * siteHosts
)

// serving is a host that answers linearizable reads.
type serving struct {
	*host
	view     listclient.Membership
	list     []int64
	founding string
}

// survey returns the deployed hosts that serve.
func (l *lifecycle) survey(ctx context.Context) []serving {
	ctx, cancel := context.WithTimeout(ctx, askPatience)
	defer cancel()
	hosts := l.deployed()
	all := make([]serving, len(hosts))
	var asking sync.WaitGroup
	for i, h := range hosts {
		asking.Go(func() {
			s := serving{host: h}
			err := l.get(ctx, h.machine, "/v1/members", &s.view)
			if err == nil {
				s.founding, err = l.foundingAt(ctx, h.machine)
			}
			if err == nil {
				s.list, err = l.listAt(ctx, h.machine)
			}
			if err == nil {
				all[i] = s
			}
		})
	}
	asking.Wait()
	return filter(all, func(s serving) bool { return s.host != nil && !s.foreign })
}

func (s serving) sameList(other serving) bool {
	return s.founding == other.founding && agrees(s.list, other.list) == nil
}

func (s serving) hasMember(h *host) bool {
	_, found := memberAt(s.view, h.address)
	return found
}

// displaces reports whether a server dials a lone founder with its own cluster id.
func (s serving) displaces(other serving) bool {
	lone := len(other.view.Members) == 1 && other.view.Members[0].ID == 1
	return lone && s.view.Cluster == other.view.Cluster && s.hasMember(other.host)
}

// condition is what the operator sees of the cluster at one moment.
type condition struct {
	serving []serving
	main    serving         // the one whose list the operator wants to keep; without a host if none serves
	refusal map[*host]error // of an append
	ailing  map[*host]error // why a host is not a working voter beside main
}

func (l *lifecycle) examine(ctx context.Context) (c condition) {
	hosts := l.deployed()
	c.refusal = map[*host]error{}
	c.ailing = map[*host]error{}
	for i, err := range l.appendAt(ctx, hosts) { // after that, two lists differ
		c.refusal[hosts[i]] = err
	}
	c.serving = l.survey(ctx)
	c.main = l.round.wanted(c.serving)
	for _, h := range hosts {
		err := errors.Join(c.refusal[h], l.get(ctx, h.machine, "/readyz", nil))
		if x, _ := memberAt(c.main.view, h.address); !x.Voter || c.main.view.Changing || !slices.Contains(c.cluster(), h) {
			err = errors.Join(err, fmt.Errorf("%s does not vote", h.name))
		}
		if err != nil {
			c.ailing[h] = err
		}
	}
	return c
}

// wanted returns the server whose list the operator keeps. A voter with its own store
// comes before a newcomer, which may have joined a rival, and that before a host that is hurt.
func (h *harm) wanted(all []serving) (main serving) {
	for _, s := range all {
		if main.host == nil || !slices.Contains(h.hurt, s.host) {
			main = s
		}
	}
	for _, s := range all {
		if slices.Contains(h.unhurt(), s.host) {
			main = s
		}
	}
	return main
}

// cluster returns the hosts that serve the main list.
func (c *condition) cluster() (hosts []*host) {
	for _, s := range filter(c.serving, c.main.sameList) {
		hosts = append(hosts, s.host)
	}
	return hosts
}

// watch waits until the cluster is whole, for at most a time.
func (l *lifecycle) watch(ctx context.Context, patience time.Duration) (condition, error) {
	for end := time.Now().Add(patience); ; {
		if c := l.examine(ctx); len(c.ailing) == 0 || time.Now().After(end) {
			return c, l.audit()
		}
		if err := l.pass(ctx, appendEvery); err != nil {
			return condition{}, err
		}
	}
}

// recover ends the outages, and applies the remedies that the product names until the cluster is whole.
func (l *lifecycle) recover(ctx context.Context, r *rand.Rand) error {
	l.noteBlindFounders()
	l.site.Partition()
	l.cureMost(r)
	if err := l.startAll(ctx, r); err != nil {
		return err
	}
	var broken error
	for attempt := 0; ; attempt++ {
		patience := standstill
		if broken != nil {
			patience = reminder
		}
		c, err := l.watch(ctx, patience)
		switch {
		case err != nil:
			return err
		case len(c.ailing) == 0:
			return l.endRound(ctx, r, c)
		case attempt >= maxRemedies:
			return fmt.Errorf("%w: the cluster is not whole after %d attempts", errBadRemedy, attempt)
		}
		if err = errors.Join(l.round.checkOneList(c), l.round.checkMajority(c), l.checkSelfHelp(c)); err == nil {
			l.round.treated = true
			err = l.treat(ctx, r, c)
		}
		if err != nil && (broken != nil || violation(err) == nil) {
			return err
		}
		broken = err
	}
}

// noteBlindFounders records if a host that has lost its store may found a cluster, because it hears from no server that knows
// better. With --init, an outage or a stale cluster file suffices for that. With --init-all, it takes both, or the loss of all stores.
func (l *lifecycle) noteBlindFounders() {
	for _, h := range l.round.hurt {
		informed := slices.ContainsFunc(l.round.unhurt(), func(v *host) bool { return slices.Contains(h.listed, v.address) })
		blind := !informed || l.round.outage
		if l.founding == manifest.founding {
			// Servers that join in this round are not dialled yet.
			blind = !informed && (l.round.outage || len(l.round.unhurt()) == 0 || !slices.Contains(l.round.voters, h))
		}
		if blind && slices.Contains(h.standing, l.founding) {
			l.round.rival = true
		}
	}
}

// checkOneList returns an error if two servers that can talk serve different lists.
func (h *harm) checkOneList(c condition) error {
	for _, a := range c.serving {
		for _, b := range c.serving {
			switch {
			case a.founding != b.founding && (!h.rival || a.displaces(b)):
				return fmt.Errorf("%w: %s and %s serve two foundings", errSplit, a.name, b.name)
			case a.founding == b.founding && !a.sameList(b) && a.hasMember(b.host):
				return fmt.Errorf("%s and %s serve one founding, but %w", a.name, b.name, agrees(a.list, b.list))
			}
		}
	}
	return nil
}

// outvoted reports whether a host has stopped because it differs from a majority, and an older copy can explain that. An undetected
// copy lets its majority decide an instance again. The host may have the only copy of the first value, so it must wait for the operator.
func (h *harm) outvoted(v *host) bool {
	_, err := os.Stat(filepath.Join(v.spec.Store, datadir.DivergedFile))
	return h.olderCopy && err == nil
}

// checkMajority returns an error if a majority has its stores and room, but accepts no values.
func (h *harm) checkMajority(c condition) error {
	// A member without room counts like one without its store.
	worse := harm{voters: h.voters, hurt: slices.Concat(h.hurt, filter(slices.Collect(maps.Keys(c.refusal)), (*host).lowOnSpace))}
	for _, v := range worse.healthy() {
		if err := c.refusal[v]; err != nil && (c.main.host == nil || !h.outvoted(v)) {
			return fmt.Errorf("%w: %w", errLostMajority, err)
		}
	}
	return nil
}

// checkSelfHelp returns an error for a standstill that should need no operator: all stores
// are intact, or those of a minority can be rebuilt, and the volumes and cluster files are right.
func (l *lifecycle) checkSelfHelp(c condition) error {
	hosts := l.deployed()
	hindered := func(h *host) bool { return h.cramped || h.foreign || !slices.Equal(h.listed, addressesOf(hosts)) }
	unexcused := func(h *host) bool { return c.ailing[h] != nil && !l.round.outvoted(h) && !h.lowOnSpace() }
	switch {
	case !slices.ContainsFunc(hosts, unexcused):
	case 2*len(filter(hosts, (*host).lowOnSpace)) >= len(hosts): // no majority has room
	case l.round.treated, l.round.rival, l.round.healthy() == nil, len(hosts) != len(l.round.voters), slices.ContainsFunc(hosts, hindered):
	case len(l.round.hurt) == 0, slices.Contains(l.standing, "--auto-rebuild"):
		return fmt.Errorf("%w, although it can return by itself: %w", errLostMember, errors.Join(slices.Collect(maps.Values(c.ailing))...))
	}
	return nil
}

// checkList returns an error if the list lacks a value. A majority with its stores keeps all
// values, and a single voter keeps those from before the round, unless the others overrule it.
func (h *harm) checkList(list, before []int64) error {
	majority := h.healthy() != nil
	overruled := h.amnesia || h.rival
	if !majority && (overruled || len(h.unhurt()) == 0) {
		return nil
	}
	for _, v := range h.acked {
		if majority && !overruled && !slices.Contains(list, v) {
			return fmt.Errorf("%w: the list lacks %d", errLostValue, v)
		}
	}
	return continues(list, before)
}

// endRound checks a whole cluster, and prepares the next round.
func (l *lifecycle) endRound(ctx context.Context, r *rand.Rand, c condition) error {
	err := l.round.checkList(c.main.list, l.list)
	l.list = c.main.list
	l.era = c.main.founding
	for _, x := range c.main.view.Members { // an older copy may have brought retired members back
		if !slices.Contains(addressesOf(l.deployed()), x.Address) {
			err = errors.Join(err, l.command(ctx, r, c.cluster(), "member", "remove", theCluster, x.ID.String()))
		}
	}
	system.Sleep(ctx, learnedPatience)
	l.view = listclient.Membership{}
	clear(l.mayLeave)
	if err := errors.Join(err, l.awaitMajority(ctx, l.refresh), l.audit()); err != nil {
		return err
	}
	if l.stores, err = storesOf(l.deployed()); err != nil {
		return err
	}
	l.wentBack = l.wentBack || l.round.mayGoBack()
	l.round = harm{voters: l.deployed()}
	for _, h := range l.deployed() {
		h.standing = l.standing
		h.original = ""
		h.sound = true
		h.enlarge()
		err = errors.Join(err, l.takeSnapshot(h))
	}
	return errors.Join(err, l.pass(ctx, drawPause(r)))
}
