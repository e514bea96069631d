package torture

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/sys/system"
	"paxos/storage"
)

// backupFile is a backup of the cluster.
type backupFile struct {
	path  string
	least int // length that its list must have
}

// backUp makes a backup from the cluster, from one member, or from a folder.
func (o *operator) backUp(ctx context.Context, r *rand.Rand) error {
	if len(o.backups) > 0 && r.IntN(5) == 0 {
		return o.mustRefuse(ctx, r, "backup", o.twin.address, pick(r, o.backups...).path)
	}
	if err := o.glance(ctx); err != nil {
		return err
	}
	b := backupFile{path: o.newPath("backup")}
	m := pick(r, o.machines()...)
	source := pick(r, []string{theCluster}, []string{theCluster}, []string{theCluster, "--local"}, []string{o.store(m)})
	if r.IntN(4) == 0 && o.holds(m) {
		folder, err := o.copyFolder(r, m)
		if err != nil {
			return err
		}
		source = []string{folder}
	}
	if slices.Equal(source, []string{theCluster}) {
		b.least = len(o.list)
	} else if source[0] != theCluster {
		o.borrow(m) // the supervisor must not start it while the command has its database open
	}
	c, err := o.fumble(ctx, r, slices.Concat([]string{"backup"}, source, []string{b.path})...)
	if _, missing := os.Stat(b.path); err != nil || missing != nil && !c.ok() {
		return err
	}
	// A file with that name is a backup, however the command has ended.
	if err := o.must(ctx, r, "backup", "--verify", b.path); err != nil {
		return fmt.Errorf("%w: %s: %w", errFalseSuccess, c.line, err)
	}
	o.backups = append(o.backups, b)
	return nil
}

// drawBackup returns a backup, which is often new. It returns nil if none could be made yet.
func (o *operator) drawBackup(ctx context.Context, r *rand.Rand) (*backupFile, error) {
	if len(o.backups) > 0 && r.IntN(2) == 0 {
		return new(pick(r, o.backups...)), nil
	}
	if err := o.backUp(ctx, r); err != nil || len(o.backups) == 0 {
		return nil, err
	}
	return new(o.backups[len(o.backups)-1]), nil
}

// spoiledCopy returns a copy of a file that is cut short, or has a flipped bit.
func (o *operator) spoiledCopy(r *rand.Rand, file string) (string, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	if at := r.IntN(len(data)); r.IntN(2) == 0 {
		data = data[:at]
	} else {
		data[at] ^= 1 << r.IntN(8)
	}
	path := o.newPath("spoiled")
	return path, os.WriteFile(path, data, 0o644)
}

// rehearseRestore restores a backup as a new cluster, which must have the values of the backup.
func (o *operator) rehearseRestore(ctx context.Context, r *rand.Rand) error {
	b, err := o.drawBackup(ctx, r)
	if b == nil {
		return err
	}
	return o.restoreCopy(ctx, r, *b)
}

func (o *operator) restoreCopy(ctx context.Context, r *rand.Rand, b backupFile) error {
	restore := func(file string, m *machine) []string {
		return []string{"restore", file, o.store(m), "--new-cluster", "--node", o.scratch.address, "--yes"}
	}
	spoiled, err := o.spoiledCopy(r, b.path)
	if err != nil {
		return err
	}
	mistake := restore(spoiled, o.scratch)
	if m := pick(r, o.machines()...); o.holds(m) && r.IntN(2) == 0 {
		o.borrow(m)
		mistake = restore(b.path, m)
	}
	if err := o.mustRefuse(ctx, r, mistake...); err != nil {
		return err
	}
	c, err := o.fumble(ctx, r, restore(b.path, o.scratch)...)
	if err == nil && !c.ok() { // it fails if an earlier run is complete, or if it completes one
		_, err = o.run(ctx, r, nil, restore(b.path, o.scratch)...)
	}
	if err != nil {
		return err
	}
	return o.checkCopy(ctx, r, b.least)
}

// learnedPatience is twice the time within which a member writes the values that it has learned.
const learnedPatience = 2 * time.Second

// rehearseNewCluster stops all members, and makes a new cluster from copies of their folders.
// It must have the values that all members had.
func (o *operator) rehearseNewCluster(ctx context.Context, r *rand.Rand) error {
	if err := o.revive(ctx); err != nil {
		return err
	}
	least := len(o.list)
	if err := o.awaitAll(ctx); err != nil {
		return err
	}
	end := o.stop
	if r.IntN(2) == 0 && o.shape.network != "journal" { // otherwise a crash leaves values out of the folder
		end = o.kill
		system.Sleep(ctx, learnedPatience)
	}
	copies := o.newPath("copies")
	var folders []string
	for _, m := range shuffled(r, o.homes) {
		folder := filepath.Join(copies, m.name)
		folders = append(folders, folder)
		if err := errors.Join(end(m), copyStopped(folder, o.store(m))); err != nil {
			return err
		}
	}
	folder, err := o.makeNewCluster(ctx, r, folders)
	if err != nil {
		return err
	}
	if err := errors.Join(o.startStopped(), removeFrom(folder, machineFile), copyStopped(o.store(o.scratch), folder)); err != nil {
		return err
	}
	if err := o.checkCopy(ctx, r, least); err != nil {
		return err
	}
	return os.RemoveAll(copies)
}

// makeNewCluster damages a majority of the folders, and runs `paxos repair new-cluster`. It returns the folder of the new cluster.
func (o *operator) makeNewCluster(ctx context.Context, r *rand.Rand, folders []string) (string, error) {
	old, err := storage.ReadIdentity(folders[0])
	if err != nil {
		return "", err
	}
	unforced := []string{"repair", "new-cluster", "--node", o.scratch.address, "--votes", pick(r, "adopt", "adopt", "drop"), "--yes"}
	forced := slices.Concat(unforced, []string{"--i-accept-data-loss"})
	intact := folders[:(len(folders)-1)/2]
	mistake := pick(r,
		slices.Concat(unforced, intact),
		slices.Concat(forced, folders), // the majority is not lost
		slices.Concat(forced, intact, []string{o.twinFolder}),
	)
	if err := o.mustRefuse(ctx, r, mistake...); err != nil {
		return "", err
	}
	for _, folder := range folders[len(intact):] {
		if err := o.spoilStore(r, folder); err != nil {
			return "", err
		}
	}
	// The command may refuse a damaged folder, or find it usable. If it takes one, the result must be no worse.
	for ; len(folders) >= len(intact); folders = folders[:len(folders)-1] {
		if err = o.must(ctx, r, slices.Concat(forced, folders)...); err == nil || violation(err) != nil {
			break
		}
	}
	if err != nil {
		return "", err
	}
	for _, folder := range folders {
		if identity, err := storage.ReadIdentity(folder); err == nil && identity.Cluster != old.Cluster {
			return folder, nil
		}
	}
	return "", fmt.Errorf("%w: none of %v has a new cluster", errFalseSuccess, folders)
}

// spoilStore damages a block in the copy of a store, and often also its database or its whole log.
func (o *operator) spoilStore(r *rand.Rand, folder string) error {
	what, err := damageBlock(folder, false, r)
	switch more := r.IntN(4); {
	case err != nil:
	case more > 1:
		what += ", and bits of the database are flipped"
		err = flipBits(r, filepath.Join(folder, datadir.Database))
	case more == 1:
		what += ", and the log is deleted"
		err = removeFrom(filepath.Join(folder, datadir.Log), "")
	}
	o.log.Printf("in %s: %s", folder, what)
	return err
}

// flipBits flips a few bits of a file, before the zeros at its end.
func flipBits(r *rand.Rand, file string) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	used := len(bytes.TrimRight(data, "\x00"))
	for range 1 + r.IntN(16) {
		data[r.IntN(used)] ^= 1 << r.IntN(8)
	}
	return os.WriteFile(file, data, 0o644)
}

// startNewCluster starts a machine whose store a command has reported as that of a new cluster.
func (o *operator) startNewCluster(ctx context.Context, m *machine) error {
	err := o.start(m)
	if err == nil {
		err = o.awaitServing(ctx, m)
	}
	if err != nil {
		return fmt.Errorf("%w: the new cluster does not work: %w", errFalseSuccess, err)
	}
	return nil
}

// checkCopy starts the new cluster on the scratch machine. It must have a prefix of the list, with a least length, and accept writes.
func (o *operator) checkCopy(ctx context.Context, r *rand.Rand, least int) error {
	if err := o.startNewCluster(ctx, o.scratch); err != nil {
		return err
	}
	list, err := o.listAt(ctx, o.scratch)
	if err == nil {
		err = errors.Join(agrees(list, o.list), continues(list, o.list[:least]), o.writeForeign(ctx, o.scratch))
	}
	if err == nil && o.servers != nil {
		err = o.useCopy(ctx, r)
	}
	if err != nil {
		return fmt.Errorf("in the new cluster: %w", err)
	}
	return o.erase(o.scratch)
}
