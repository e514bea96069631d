package torture

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"paxos/protocol"
	"paxos/server/listclient"
)

// neverMember is an id that no member of a run gets.
const neverMember protocol.NodeID = 999_999

// drawMember returns a member, or rarely an id that never was one.
func (o *operator) drawMember(r *rand.Rand) listclient.Member {
	if r.IntN(10) == 0 {
		return listclient.Member{ID: neverMember}
	}
	return pick(r, o.view.Members...)
}

// drawNewcomer returns a machine to add: mostly one that is not a member, and otherwise any, even the twin.
func (o *operator) drawNewcomer(r *rand.Rand) *machine {
	if free := slices.DeleteFunc(o.machines(), o.holds); len(free) > 0 && r.IntN(4) > 0 {
		return pick(r, free...)
	}
	return pick(r, append(o.machines(), o.twin, o.scratch)...)
}

// prepare usually starts a machine that is about to be added. It then waits for that.
func (o *operator) prepare(ctx context.Context, r *rand.Rand, m *machine, kind protocol.MemberKind) error {
	if !slices.Contains(o.machines(), m) || r.IntN(8) == 0 {
		return nil
	}
	if err := o.vacate(ctx, m); err != nil {
		return violation(err)
	}
	m.witness = kind == protocol.KindWitness
	return o.join(r, m)
}

// memberChange is what a command of `paxos member` has done if it succeeds.
type memberChange struct {
	removed protocol.NodeID              // 0: none
	has     func(listclient.Member) bool // true for one of the members; nil: no condition
}

// check compares the change with the members that its command has printed, and with those that a later read has found.
func (c memberChange) check(printed, later []listclient.Member, mayLeave map[string]bool) error {
	if c.removed == neverMember || slices.ContainsFunc(slices.Concat(printed, later), func(x listclient.Member) bool { return x.ID == c.removed }) {
		return fmt.Errorf("%w: member %d was not removed", errFalseSuccess, c.removed)
	}
	if c.has == nil {
		return nil
	}
	// An earlier removal with an unknown outcome may take effect at any time.
	if at := slices.IndexFunc(printed, c.has); at < 0 || !mayLeave[printed[at].Address] && !slices.ContainsFunc(later, c.has) {
		return fmt.Errorf("%w: the new member is not among %v", errFalseSuccess, later)
	}
	return nil
}

func (o *operator) changeMembers(ctx context.Context, r *rand.Rand, want memberChange, verb string, args ...string) error {
	c, confirmed, err := o.change(ctx, r, append([]string{"member", verb, theCluster, "--json"}, args...)...)
	if err != nil || !c.ok() {
		return err
	}
	var printed listclient.Membership
	if err := json.Unmarshal(c.stdout, &printed); err != nil {
		return fmt.Errorf("%s: %w", c.line, err)
	}
	later := printed
	if confirmed {
		later = o.view
	}
	if err := want.check(printed.Members, later.Members, o.mayLeave); err != nil {
		return fmt.Errorf("%s: %w", c.line, err)
	}
	return nil
}

func (o *operator) add(ctx context.Context, r *rand.Rand) error {
	m := o.drawNewcomer(r)
	kind := pick(r, "", "", protocol.KindLearner)
	if m == o.spare && r.IntN(3) == 0 { // the clients expect a list at each home
		kind = protocol.KindWitness
	}
	if err := o.prepare(ctx, r, m, kind); err != nil {
		return err
	}
	args := []string{m.address}
	if kind != "" {
		args = append(args, "--"+string(kind))
	}
	added := func(x listclient.Member) bool { return x.Address == m.address && x.Kind == kind }
	return o.changeMembers(ctx, r, memberChange{has: added}, "add", args...)
}

func (o *operator) remove(ctx context.Context, r *rand.Rand) error {
	x := o.drawMember(r)
	o.mayLeave[x.Address] = true
	return o.changeMembers(ctx, r, memberChange{removed: x.ID}, "remove", x.ID.String())
}

func (o *operator) replace(ctx context.Context, r *rand.Rand) error {
	old := o.drawMember(r)
	m := o.drawNewcomer(r)
	if r.IntN(4) == 0 {
		m = pick(r, o.homes...)
	}
	if err := o.prepare(ctx, r, m, ""); err != nil {
		return err
	}
	o.mayLeave[old.Address] = true
	votes := func(x listclient.Member) bool { return x.Address == m.address && x.Voter }
	return o.changeMembers(ctx, r, memberChange{removed: old.ID, has: votes}, "replace", old.ID.String(), m.address)
}

func (o *operator) promote(ctx context.Context, r *rand.Rand) error {
	id := o.drawMember(r).ID
	for _, x := range o.view.Members {
		if x.Kind != "" {
			id = x.ID
		}
	}
	ordinary := func(x listclient.Member) bool { return x.ID == id && x.Kind == "" }
	return o.changeMembers(ctx, r, memberChange{has: ordinary}, "promote", id.String())
}

func (o *operator) transfer(ctx context.Context, r *rand.Rand) error {
	to := o.drawMember(r)
	c, confirmed, err := o.change(ctx, r, "leader", "transfer", theCluster, "--to", to.ID.String())
	if err != nil || !c.ok() {
		return err
	}
	// The leadership may move on at any time, so the check is that the member was able to lead.
	cannotLead := func(x listclient.Member) bool { return x.ID == to.ID && x.Kind != "" }
	if string(c.stdout) != fmt.Sprintf("server %d leads\n", to.ID) || confirmed && slices.ContainsFunc(o.view.Members, cannotLead) {
		return fmt.Errorf("%w: %s printed %q", errFalseSuccess, c.line, c.stdout)
	}
	return nil
}

// restart restarts a machine, perhaps with a flag that belongs only to the first start. Neither flag may harm a store.
func (o *operator) restart(_ context.Context, r *rand.Rand) error {
	m := pick(r, o.machines()...)
	if !o.holds(m) {
		return nil
	}
	return errors.Join(o.stop(m), o.start(m, pick(r, nil, o.firstFlags(m))...))
}

// firstFlags returns the flags with which a machine was started first.
func (o *operator) firstFlags(m *machine) []string {
	if m.firstPeers != nil {
		return append([]string{"--init"}, o.preload...)
	}
	return []string{"--join"}
}

// changeRelease upgrades or downgrades the machines one after the other, and sometimes stops halfway.
// Commands always come from this build.
func (o *operator) changeRelease(ctx context.Context, r *rand.Rand) error {
	toEarlier := !pick(r, o.homes...).earlier && r.IntN(2) == 0
	machines := shuffled(r, o.machines())
	for _, m := range machines[:pick(r, len(machines), 1+r.IntN(len(machines)))] {
		if m.earlier == toEarlier {
			continue
		}
		served := o.steady() && !o.mayLeave[m.address] && o.get(ctx, m, "/v1/members", nil) == nil
		m.earlier = toEarlier
		if err := o.stop(m); err != nil {
			return err
		}
		if !o.holds(m) {
			continue
		}
		if err := o.start(m); err != nil {
			return err
		}
		if served {
			if err := o.awaitServing(ctx, m); err != nil {
				return fmt.Errorf("%w: %s does not serve with the other release: %w", errLostMember, m.name, err)
			}
		}
	}
	return nil
}

// startWrongly starts a member for a moment with the folder of another one. The store refuses that if it knows
// the address as another member's. Either way, both members must work afterwards.
func (o *operator) startWrongly(_ context.Context, r *rand.Rand) error {
	homes := shuffled(r, o.homes)
	m, owner := homes[0], homes[1]
	if !o.holds(owner) {
		return nil
	}
	folder := "--data-dir"
	if o.servers == nil {
		folder = "--dir"
	}
	if err := errors.Join(o.stop(owner), o.stop(m), o.start(m, append(pick(r, nil, o.firstFlags(m)), folder, owner.spec.Store)...)); err != nil {
		return err
	}
	select {
	case <-o.process(m).Done():
	case <-time.After(askPatience):
	}
	return errors.Join(o.stop(m), o.startStopped())
}
