package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/fault"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
)

// found starts the twin and the cluster. The seed decides whether one member founds the cluster, or all together.
// With Options.Earlier, three runs in four begin with the earlier release.
func (o *operator) found(ctx context.Context, r *rand.Rand) error {
	if o.servers == nil {
		o.shape = drawShape(r)
	}
	if err := o.foundTwin(ctx, r); errors.Is(err, errExited) && o.servers == nil {
		return fmt.Errorf("--program: nemesis %s needs kvnode (docs/internals/torture.md); this program %w", operatorName, err)
	} else if err != nil {
		return fmt.Errorf("start a second cluster: %w", err)
	}
	if o.options.Earlier != "" && r.IntN(4) > 0 {
		for _, m := range o.machines() {
			m.earlier = true
		}
	}
	founders := o.homes
	if r.IntN(3) > 0 && !slices.Contains(o.options.Nemeses, fault.WipeMajority) { // that nemesis repeats a joint founding
		founders = o.homes[:1]
	}
	for _, m := range founders {
		m.firstPeers = addressesOf(founders)
		var err error
		if o.servers == nil && len(founders) == 1 && r.IntN(4) > 0 {
			err = o.foundPreloaded(ctx, r, m)
		} else {
			err = o.start(m, "--init")
		}
		if err != nil {
			return err
		}
	}
	for _, m := range founders {
		if err := o.awaitServing(ctx, m); err != nil {
			return err
		}
	}
	return o.settle(ctx, r)
}

// foundTwin starts a second cluster with the same name, and keeps a backup and a copy of its store.
func (o *operator) foundTwin(ctx context.Context, r *rand.Rand) (err error) {
	if err := o.start(o.twin, "--init"); err != nil {
		return err
	}
	if err := o.awaitServing(ctx, o.twin); err != nil {
		return err
	}
	if err := o.writeForeign(ctx, o.twin); err != nil {
		return err
	}
	if err := retry(ctx, func(ctx context.Context) error { return o.hasFounding(ctx, o.twin) }); err != nil {
		return err
	}
	o.twinBackup = o.newPath("twin-backup")
	o.twinFolder = o.newPath("twin-folder")
	if err := o.must(ctx, r, "backup", o.twin.address, o.twinBackup); err != nil {
		return err
	}
	if o.twinList, err = o.listAt(ctx, o.twin); err != nil {
		return err
	}
	return errors.Join(o.stop(o.twin), copyStopped(o.twinFolder, o.store(o.twin)), o.start(o.twin))
}

// hasFounding returns nil if a machine reports a founding id.
func (o *operator) hasFounding(ctx context.Context, m *machine) error {
	_, err := o.foundingAt(ctx, m)
	return err
}

func (o *operator) foundingAt(ctx context.Context, m *machine) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, askPatience)
	defer cancel()
	answer, err := send(ctx, o.http, http.MethodGet, "http://"+m.address+"/v1/status", "")
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	if id := answer.Header.Get("Paxos-Founding"); id != "" {
		return id, nil
	}
	return "", fmt.Errorf("%s has no founding id", m.name)
}

// writeForeign writes a value to another cluster than the one under test.
func (o *operator) writeForeign(ctx context.Context, m *machine) error {
	return retry(ctx, func(ctx context.Context) error {
		if o.servers == nil {
			return o.ask(ctx, m, http.MethodPut, "/kv/foreign", "value", nil)
		}
		return o.ask(ctx, m, http.MethodPost, "/v1/list", fmt.Sprintf(`{"value": %d}`, foreignValue), nil)
	})
}

// errExited is returned for a process that has ended instead of serving.
var errExited = errors.New("ended at its start")

// awaitServing waits until a machine answers a linearizable read.
func (o *operator) awaitServing(ctx context.Context, m *machine) error {
	p := o.process(m)
	err := retry(ctx, func(ctx context.Context) error {
		if p.Ended() {
			return nil
		}
		return o.get(ctx, m, "/v1/members", nil)
	})
	if p.Ended() {
		return fmt.Errorf("%w: %w", errExited, p.Unexpected())
	}
	return err
}

// revive ends the faults, starts all machines that have a store, and waits for a majority.
func (o *operator) revive(ctx context.Context) error {
	if err := o.schedule.heal(); err != nil {
		return err
	}
	for _, m := range o.machines() {
		if (m.takeBack != nil || m == o.spare) && !o.running(m) { // a fault may have ended it
			if err := o.stop(m); err != nil {
				return err
			}
		}
	}
	return o.awaitMajority(ctx, func(ctx context.Context) error { return errors.Join(o.startStopped(), o.refresh(ctx)) })
}

// startStopped starts the machines with a store that the operator or a full disk has stopped.
func (o *operator) startStopped() error {
	for _, m := range o.machines() {
		p := o.process(m)
		if m.takeBack != nil && p != nil && p.Ended() && p.ExitCode() == exitStorage {
			if err := o.stop(m); err != nil {
				return err
			}
		}
		if (m.stopped || p == nil) && !m.lost && o.storeID(m) != 0 {
			if err := o.start(m); err != nil {
				return err
			}
		}
	}
	return nil
}

// settle makes the cluster whole, as the manual describes it, and checks the state of each member.
// It repairs no store that a command has reported as good: such a store must work as it is.
func (o *operator) settle(ctx context.Context, r *rand.Rand) error {
	if err := o.revive(ctx); err != nil {
		return err
	}
	joining := map[*machine]bool{}
	err := persist(ctx, func(ctx context.Context) error {
		if err := o.restoreMembers(ctx, r, joining); err != nil {
			return err
		}
		if err := o.checkMembers(ctx, r); err != nil {
			return err
		}
		// A request that a fault has held up may have changed the members since.
		whole := o.view.Members
		if err := o.refresh(ctx); err != nil || slices.Equal(whole, o.view.Members) {
			return err
		}
		return errors.New("the members keep changing")
	})
	if err != nil {
		return fmt.Errorf("make the cluster whole: %w", err)
	}
	clear(o.mayLeave)
	for _, m := range o.homes {
		err = errors.Join(err, removeFrom(o.store(m), datadir.BeforePrefix))
	}
	return errors.Join(err, removeFrom(o.dir, sourcePrefix), o.erase(o.spare), o.handBack())
}

// restoreMembers returns nil if exactly the homes are members, and all vote. Otherwise it takes
// the next steps towards that. joining has the machines that it has started in an empty folder.
func (o *operator) restoreMembers(ctx context.Context, r *rand.Rand, joining map[*machine]bool) error {
	if err := errors.Join(o.startStopped(), o.refresh(ctx)); err != nil {
		return err
	}
	var errs []error
	for _, m := range o.homes {
		switch x, added := memberAt(o.view, m.address); {
		case joining[m] && added && o.running(m) && o.storeID(m) == 0:
		case !o.holds(m):
			err := o.rejoin(ctx, r, m)
			joining[m] = err == nil
			errs = append(errs, err)
		case m.takeBack != nil && !o.running(m) && o.process(m).ExitCode() != exitStorage:
			return fmt.Errorf("%w: the store of member %d does not work: %w", errLostMember, x.ID, o.process(m).Unexpected())
		case x.Kind == protocol.KindLearner:
			errs = append(errs, o.must(ctx, r, "member", "promote", theCluster, x.ID.String()))
		case x.Voter:
			continue
		}
		errs = append(errs, fmt.Errorf("%s does not vote", m.name))
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	return o.removeOthers(ctx, r, addressesOf(o.homes))
}

// removeOthers returns nil if all members are at the wanted addresses. Otherwise it removes the other members.
func (o *operator) removeOthers(ctx context.Context, r *rand.Rand, wanted []string) (err error) {
	for _, x := range o.view.Members {
		if !slices.Contains(wanted, x.Address) {
			err = errors.Join(err, fmt.Errorf("%s is a member", x.Address), o.removeAt(ctx, r, x.Address))
		}
	}
	return err
}

// removeAt removes the member at an address, if there is one.
func (o *operator) removeAt(ctx context.Context, r *rand.Rand, address string) error {
	x, ok := memberAt(o.view, address)
	if !ok {
		return nil
	}
	o.mayLeave[address] = true
	return o.must(ctx, r, "member", "remove", theCluster, x.ID.String())
}

// rejoin makes a machine without a member's store a new member.
func (o *operator) rejoin(ctx context.Context, r *rand.Rand, m *machine) error {
	if err := o.vacate(ctx, m); err != nil {
		return err
	}
	if err := o.removeAt(ctx, r, m.address); err != nil {
		return err
	}
	if err := o.must(ctx, r, "member", "add", theCluster, m.address); err != nil {
		return err
	}
	return o.join(r, m)
}

// vacate erases a machine, if a majority confirms that it has no member's store.
func (o *operator) vacate(ctx context.Context, m *machine) error {
	if !o.holds(m) {
		// It stops first: a process that waits to be added can get a store at any moment.
		if err := errors.Join(o.stop(m), o.refresh(ctx)); err != nil {
			return err
		}
	}
	if o.holds(m) {
		return fmt.Errorf("%s is a member", m.name)
	}
	m.lost = false
	return o.erase(m)
}

// join starts a vacated machine.
func (o *operator) join(r *rand.Rand, m *machine) error {
	if o.servers == nil && !o.shape.hosted() && r.IntN(2) == 0 {
		return o.start(m, "--join-later")
	}
	return o.start(m, "--join")
}

// checkMembers returns nil if each home accepts a write and has the whole state, and the twin is unchanged.
func (o *operator) checkMembers(ctx context.Context, r *rand.Rand) error {
	for i, probe := range o.workload.probes(r) {
		m := o.homes[i]
		// The read comes first, so that a member that is not ready causes no writes with unknown outcomes.
		if err := errors.Join(o.checkNotDismissed(ctx, m), o.observe(ctx, m)); err != nil {
			return err
		}
		if done, err := probe.one(ctx); !done {
			return errors.Join(fmt.Errorf("%s accepts no write", m.name), err)
		}
		if err := errors.Join(o.get(ctx, m, "/readyz", nil), o.checkMetadata(ctx, m)); err != nil {
			return err
		}
		if err := o.hasFounding(ctx, m); err != nil { // the next round relies on it
			return err
		}
	}
	if err := o.process(o.twin).Unexpected(); err != nil {
		return fmt.Errorf("%w from the second cluster: %w", errLostMajority, err)
	}
	list, err := o.listAt(ctx, o.twin)
	if err == nil && !slices.Equal(list, o.twinList) {
		return fmt.Errorf("%w: the second cluster has %s instead of its own %d", errSplit, terminal.Count(len(list), "value", "values"), len(o.twinList))
	}
	return err
}
