package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"paxos/protocol"
)

// drawPatient returns a machine to repair: mostly one that needs it, if there is one.
func (o *operator) drawPatient(r *rand.Rand) *machine {
	if broken := slices.DeleteFunc(slices.Clone(o.homes), o.holds); len(broken) > 0 && r.IntN(4) > 0 {
		return pick(r, broken...)
	}
	return pick(r, o.machines()...)
}

// copyFolder restarts a member, and returns a copy of its folder, which is often damaged.
func (o *operator) copyFolder(r *rand.Rand, m *machine) (string, error) {
	folder := o.newPath(sourcePrefix)
	if err := errors.Join(pick(r, o.stop, o.kill)(m), copyStopped(folder, o.store(m)), o.start(m)); err != nil || r.IntN(2) == 0 {
		return folder, err
	}
	return folder, o.spoilStore(r, folder)
}

// sourcePrefix begins the names of these copies, which last for a round.
const sourcePrefix = "source"

// drawSource returns a backup, or a copy of the folder of a member. It returns "" if there is none.
func (o *operator) drawSource(ctx context.Context, r *rand.Rand) (string, error) {
	if m := pick(r, o.machines()...); o.holds(m) && r.IntN(2) == 0 {
		return o.copyFolder(r, m)
	}
	b, err := o.drawBackup(ctx, r)
	if b == nil {
		return "", err
	}
	return b.path, nil
}

// repairServer gives a list server a new store, perhaps one that needs none, or with the address of another machine.
func (o *operator) repairServer(ctx context.Context, r *rand.Rand) error {
	m := o.drawPatient(r)
	source, err := o.drawSource(ctx, r)
	if err != nil {
		return err
	}
	commands := [][]string{{"repair", "rebuild", o.store(m)}, {"repair", "cut-tail", o.store(m)}}
	if source != "" {
		rebuild := []string{"repair", "rebuild", o.store(m), "--from", source}
		commands = append(commands, rebuild, rebuild, []string{"restore", source, o.store(m)})
	}
	if o.borrow(m); r.IntN(8) > 0 { // otherwise the operator forgets it
		if err := o.stop(m); err != nil {
			return err
		}
	}
	return o.repair(ctx, r, m, pick(r, m, m, m, pick(r, o.machines()...)), pick(r, commands...)...)
}

// repair runs a command that makes a store in the folder of m, for a new member at the address of node.
func (o *operator) repair(ctx context.Context, r *rand.Rand, m, node *machine, command ...string) error {
	old := o.storeID(m)
	o.mayLeave[m.address] = true
	o.mayLeave[node.address] = true
	for _, x := range o.view.Members {
		if x.ID == old { // an earlier repair has made this store for another address
			o.mayLeave[x.Address] = true
		}
	}
	c, confirmed, err := o.change(ctx, r, slices.Concat(command, []string{"--cluster", theCluster, "--node", node.address, "--yes"})...)
	if err != nil {
		return err
	}
	if id := o.storeID(m); id != old && !o.running(m) {
		m.lost = !c.ok() || node != m // nothing is promised for it
		if m.lost {
			m.unused = id
		}
		m.witness = false
	}
	idle := command[1] == "cut-tail" && (!m.lost || old == m.unused) && o.storeID(m) == old // the log is intact
	if x, _ := memberAt(o.view, node.address); c.ok() && confirmed && !idle && (o.isMember(old) || x.ID != o.storeID(m)) {
		return fmt.Errorf("%w: %s replaced the store of member %d by that of %d, and the members are %v", errFalseSuccess, c.line, old, o.storeID(m), o.view.Members)
	}
	if m.lost {
		return nil
	}
	return o.startStopped()
}

// repairFromWrongSource tries to give a list server the list of the twin.
func (o *operator) repairFromWrongSource(ctx context.Context, r *rand.Rand) error {
	m := pick(r, o.spare, o.drawPatient(r))
	if err := o.stop(m); err != nil {
		return err
	}
	command := pick(r,
		[]string{"restore", o.twinBackup, o.store(m)},
		[]string{"repair", "rebuild", o.store(m), "--from", pick(r, o.twinBackup, o.twinFolder)},
	)
	if err := o.mustRefuse(ctx, r, append(command, "--cluster", theCluster, "--node", m.address, "--yes")...); err != nil {
		return fmt.Errorf("with the list of another cluster: %w", err)
	}
	return o.startStopped()
}

// repairNode gives a node of the program a new store, perhaps with the state of the twin.
func (o *operator) repairNode(ctx context.Context, r *rand.Rand) error {
	source, err := o.drawSource(ctx, r)
	if source == "" || err != nil {
		return err
	}
	if r.IntN(4) == 0 {
		source = pick(r, o.twinBackup, o.twinFolder)
	}
	return o.reissue(ctx, r, o.drawPatient(r), "rebuild", "--from", source)
}

// reissue adds a node of the program under a new id, and makes its store with a command of `paxos repair`.
func (o *operator) reissue(ctx context.Context, r *rand.Rand, m *machine, command ...string) error {
	if err := errors.Join(o.stop(m), o.refresh(ctx)); err != nil {
		return violation(err)
	}
	withID := func(id protocol.NodeID) []string {
		return slices.Concat([]string{"repair"}, command, []string{o.store(m), "--id", id.String(), "--yes"})
	}
	if old := o.storeID(m); old != 0 && r.IntN(3) == 0 { // the new store would vote without the old one's promises
		if err := o.mustRefuse(ctx, r, withID(old)...); err != nil {
			return err
		}
	}
	if err := o.removeAt(ctx, r, m.address); err != nil {
		return violation(err)
	}
	if err := errors.Join(o.must(ctx, r, "member", "add", theCluster, m.address), o.refresh(ctx)); err != nil {
		return violation(err)
	}
	x, _ := memberAt(o.view, m.address)
	c, err := o.fumble(ctx, r, withID(x.ID)...)
	foreign := slices.Contains(command, o.twinBackup) || slices.Contains(command, o.twinFolder)
	m.lost = !c.ok() || foreign
	m.witness = false
	if err != nil || !c.ok() {
		return err
	}
	if o.storeID(m) != x.ID {
		return fmt.Errorf("%w: %s left the store of member %d", errFalseSuccess, c.line, o.storeID(m))
	}
	if err := errors.Join(removeFrom(m.spec.Store, machineFile), o.start(m)); err != nil || !foreign {
		return err
	}
	// The command cannot ask the cluster, so the node must find the mistake.
	if err := o.revive(ctx); err != nil {
		return err
	}
	return errors.Join(o.awaitExit(ctx, m, "it started with the store of another cluster"), o.erase(m))
}
