package recovery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/inspect"
	"paxos/internal/core/meeting"
	"paxos/internal/sys/terminal"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// describeLog adds the state of a store's log to the plan. It reports
// whether Open would refuse the log.
func describeLog(p *Plan, l Log) (damaged bool) {
	switch {
	case l.Damage != nil:
		p.found("log damaged: %s at offset %d: %s", l.Damage.File, l.Damage.Offset, l.Damage.Detail)
		p.found("before the damage: %s", describeCounts(l.Before))
		p.found("readable after the damage: %s", describeCounts(l.Behind))
		return true
	case l.Gap != nil:
		p.found("log damaged before the checkpoint: %s: %s", l.Gap.File, l.Gap.Detail)
		return true
	case l.Report.Torn:
		p.found("the last batch of the log is torn, as a crash leaves it, and the next start removes it")
	case l.Report.Clean:
		p.found("the log after the checkpoint is intact and was closed cleanly: %s", describeCounts(l.Before))
	default:
		p.found("the log after the checkpoint is intact: %s", describeCounts(l.Before))
	}
	return false
}

func describeCounts(c Counts) string {
	text := terminal.Count(c.Records, "record", "records") + " in total"
	if c.Promises > 0 {
		text += ", " + terminal.Count(c.Promises, "promise", "promises")
	}
	if c.Votes > 0 {
		text += fmt.Sprintf(", %s for instances %s to %s", terminal.Count(c.Votes, "vote", "votes"), c.First, c.Last)
	}
	return text
}

// Damaged is a stopped store whose log is to be cut.
type Damaged struct {
	Folder *Folder
	Store  *Stopped
	Log    Log

	passed []inspect.LogEntry // damage before the checkpoint's log position
}

// Examine reads the checkpoint and the log of a stopped store. The checkpoint must be intact.
func Examine(f *Folder) (*Damaged, error) {
	s, err := OpenStopped(f.dir)
	if err != nil {
		return nil, err
	}
	d := &Damaged{Folder: f, Store: s}
	if d.Log, err = s.Log(nil); err == nil {
		d.passed, err = s.damageBeforeCheckpoint()
	}
	// The damaged part of the log may hold chunks.
	for n := s.Images().Kept; err == nil && (len(d.passed) > 0 || d.Log.Gap != nil) && n < s.ChunkCount(); n++ {
		if _, err = s.Chunk(n); err != nil {
			err = fmt.Errorf("list damaged: %w", err)
		}
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return d, nil
}

// Begin returns a plan with the damage and the consequences of a cut. The plan is
// idle if there is nothing to cut.
func (d *Damaged) Begin() *Plan {
	id := d.Store.Identity()
	p := &Plan{Title: "Cut the damaged log of " + id.String()}
	p.found("%s", d.Store.About())
	d.Store.reportVerdict(p)
	if n := len(d.passed); n > 0 && d.Log.Gap == nil {
		p.found("the log before the checkpoint is damaged in %d place(s), first %s at offset %d: %s; "+
			"this part is no longer needed, and later checkpoints remove it", n, d.passed[0].File, d.passed[0].At.Offset, d.passed[0].Detail)
	}
	if !describeLog(p, d.Log) {
		p.Title, p.Idle = "The log of "+id.String(), true
		return p
	}
	if id.Role.Votes() {
		p.lose("the log from instance %s on, with votes and promises that may have been acknowledged. "+
			"Without them an acceptor could help to decide a different value, so this store loses its vote permanently", d.Store.Applied()+1)
		p.lose("no list entries that a majority of the other members has; they are copied from there")
	} else {
		p.lose("log records, which the other processes send again")
	}
	return p
}

// Reissue makes a store from a list, under a given number. It is for the roles of the multicast
// cluster, and for servers that these tools cannot add to their cluster, such as the nodes of a
// program. The number of a voter must be new, and may have to be added to the cluster first.
type Reissue struct {
	Folder *Folder
	Want   storage.Identity // Store must be 0
	Source Source
	Now    time.Time

	empty bool // the store begins without the source's list
}

// Plan checks that the store can be made, and adds to p what Do will do.
func (r *Reissue) Plan(ctx context.Context, p *Plan) error {
	old, _, err := Whose(r.Folder.dir)
	if err == nil && (old.Cluster != r.Want.Cluster || old.Role != r.Want.Role) {
		return fmt.Errorf("%w: %s belongs to %s", storage.ErrForeign, r.Folder.dir, old)
	}
	if err := checkSame("the list", cardOf(r.Source), "the store", meeting.Card{Cluster: r.Want.Cluster}); err != nil {
		return err
	}
	if err := checkRole(r.Source, r.Want.Role); err != nil {
		return err
	}
	if err == nil && old.Role.Votes() && old.ID == r.Want.ID {
		return fmt.Errorf("%s %s has voted with the store in %s, and no other store may vote under its number; choose a new number", old.Role, old.ID, r.Folder.dir)
	}
	if err := r.checkNumber(); err != nil {
		return err
	}
	if err := r.planList(ctx, p); err != nil {
		return err
	}
	if err := r.Folder.planInstall(p); err != nil {
		return err
	}
	switch r.Want.Role {
	case protocol.RoleAcceptor:
		p.then("add it, unless it is already a member:   paxos acceptors add %s --config FILE", r.Want.ID)
		p.then("start it; it votes once it has caught up:   paxos acceptor --id %s --join --data-dir %s --config FILE", r.Want.ID, terminal.ShellWords(r.Folder.dir))
		p.then("remove the old acceptor:   paxos acceptors remove OLD --config FILE")
	case protocol.RoleServer:
		p.then("if it is not a member yet, add it (AddMember; paxos member add); it must get the number %s", r.Want.ID)
		p.then("start it on %s (--data-dir; Options.Dir), at the address with which it was added; it gets missing data from the others, and votes once it has caught up", r.Folder.dir)
		p.then("remove the old member: RemoveMember; paxos member remove")
	default:
		p.then("start it as before")
	}
	p.do = r.do
	return nil
}

// checkNumber returns an error if the role votes and, according to the list, a voter has or had the
// number: another store may have voted under it (rule 10).
func (r *Reissue) checkNumber() error {
	if !r.Want.Role.Votes() {
		return nil
	}
	if from, ok := r.Source.(*Stopped); ok && from.Identity().Role == r.Want.Role && from.Identity().ID == r.Want.ID {
		return fmt.Errorf("%w: %s is the store of %s %s itself, and no other store may vote under its number; choose a new number", storage.ErrForeign, from.dir, r.Want.Role, r.Want.ID)
	}
	s, err := list.RestoreState(r.Source.Head(), list.Options{})
	if err != nil {
		return fmt.Errorf("%s: %w", r.Source.About(), err)
	}
	m := s.Members()
	switch {
	case protocol.HasMember(m.Voters, r.Want.ID), protocol.HasMember(m.Old, r.Want.ID):
		return fmt.Errorf("%w: %s %s is a voter in the cluster of this list, and no other store may vote under its number; choose a new number", storage.ErrForeign, r.Want.Role, r.Want.ID)
	case r.Want.ID < m.Next && !protocol.HasMember(m.Learners, r.Want.ID):
		return fmt.Errorf("%w: number %s was already used by %s %s; the next free number is %s", storage.ErrForeign, r.Want.ID, r.Want.Role, r.Want.ID, m.Next)
	}
	return nil
}

func (r *Reissue) do(_ context.Context, p *Plan, report func(string, ...any)) error {
	before, err := r.Folder.rebuild(r.Now, p, r.create)
	if err != nil {
		return err
	}
	report("installed the new store of %s %s%s", r.Want.Role, r.Want.ID, keptMessage(before))
	return nil
}
