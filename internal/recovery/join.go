package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"paxos/internal/core/large"
	"paxos/internal/core/meeting"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/sys/config"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/server/value"
	"paxos/storage"
)

// Cluster is a running cluster of list servers; listclient.Client implements it.
type Cluster interface {
	// Founding returns the founding of the cluster, or 0 until an answer has reported it.
	Founding() protocol.FoundingID
	Members(ctx context.Context) (listclient.Membership, error)
	AddMember(ctx context.Context, address string) (listclient.Membership, error)
	RemoveMember(ctx context.Context, id protocol.NodeID) (listclient.Membership, error)
	Length(ctx context.Context) (uint64, error)
	Get(ctx context.Context, index uint64) (value.Value, error)
}

// Join makes a store with which a list server joins a running cluster,
// as a new member without a vote.
type Join struct {
	Folder  *Folder
	Cluster Cluster
	Address string // host:port of the server that will run on the folder
	File    string // cluster file, for the texts of the plan
	// Source provides the initial contents of the store if it is Fetched. Any other one is only
	// checked against Cluster. The server gets all missing entries from the other members.
	Source Source
	// Now is in the name of the folder that keeps the old store.
	Now time.Time

	members listclient.Membership
	cluster protocol.ClusterID
	empty   bool // the store begins without the source's list
}

// Plan queries the cluster and adds to p what Do will do. p may already contain findings.
func (j *Join) Plan(ctx context.Context, p *Plan) (err error) {
	if j.members, err = j.Cluster.Members(ctx); err != nil {
		return fmt.Errorf("list the cluster members: %w; check the cluster with paxos status", err)
	}
	if j.cluster, err = ParseClusterID(j.members.Cluster); err != nil {
		return err
	}
	if err := j.check(); err != nil {
		return err
	}
	if err := j.agrees(ctx); err != nil {
		return err
	}
	if err := j.planList(ctx, p); err != nil {
		return err
	}
	if err := j.checkRoom(ctx, sizeOf(j.Source)); err != nil {
		return err
	}
	p.found("cluster %s is running, with %s", j.cluster, describeMembers(j.members.Members))
	p.found("%s", j.Source.About())
	leaving, err := j.leaving()
	if err != nil {
		return err
	}
	for _, m := range leaving {
		p.step("remove member %s (%s) from the cluster; its number is never used again", m.ID, m.Address)
	}
	p.step("add %s to the cluster as a new member, with a new number and without a vote", j.Address)
	if j.empty {
		planEmpty(p, j.Source)
	} else {
		p.step("create a new store with this list (without it if space is short), a new store id, and no promises or votes")
	}
	if err := j.Folder.planInstall(p); err != nil {
		return err
	}
	p.then("start the server; it gets missing entries from the others, and votes once it has caught up:\n      paxos server --cluster %s --node %s --data-dir %s",
		terminal.ShellWords(j.File), terminal.ShellWords(j.Address), terminal.ShellWords(j.Folder.dir))
	p.do = j.do
	return nil
}

// ParseClusterID parses the id of a cluster in the form that servers report: hexadecimal.
func ParseClusterID(text string) (protocol.ClusterID, error) {
	n, err := strconv.ParseUint(text, 16, 64)
	if err != nil {
		return 0, fmt.Errorf("invalid cluster id %q: %w", text, err)
	}
	return protocol.ClusterID(n), nil
}

// check returns an error if the source is not from this cluster, or if a
// membership change is in progress.
func (j *Join) check() error {
	if err := j.checkFounding(); err != nil {
		return err
	}
	if err := checkRole(j.Source, protocol.RoleServer); err != nil {
		return err
	}
	if err := refuseWitness(j.Source); err != nil {
		return err
	}
	if j.members.Changing {
		return errors.New("a membership change is in progress; try again when it is complete (paxos member list)")
	}
	return nil
}

// checkRoom returns an error unless the volume has room for a source of that many bytes, and for the cluster's list, which may be much longer.
func (j *Join) checkRoom(ctx context.Context, bytes int64) error {
	if servers, ok := j.Cluster.(interface {
		Status(context.Context, string) (listclient.Status, error)
	}); ok {
		st, err := servers.Status(ctx, "")
		if err != nil {
			return fmt.Errorf("get the size of the cluster's list: %w", err)
		}
		bytes = max(bytes, st.DatabaseBytes)
	}
	// The server's own reserve is unknown here, so this is the least that a default gives.
	return rebuilds.CheckRoom(j.Folder.dir, rebuilds.CopyBytes(bytes), rebuilds.Reserve{Bytes: rebuilds.TrimBytes, Percent: 1})
}

// makeRoom is checkRoom for a prepared source. If a fetched list takes the space that the new store needs,
// it drops that list. The store then begins empty, and the server copies the list from the others.
func (j *Join) makeRoom(ctx context.Context, report func(string, ...any)) error {
	bytes := sizeOf(j.Source)
	err := j.checkRoom(ctx, bytes)
	fetched, isFetched := j.Source.(*fetchedSource)
	if !isFetched || !errors.Is(err, rebuilds.ErrNoRoom) {
		return err
	}
	report("dropping the fetched list for lack of space; the server will get it from the others")
	j.empty = true
	if err := fetched.file.Truncate(0); err != nil {
		return fmt.Errorf("drop the fetched list: %w", err)
	}
	return j.checkRoom(ctx, bytes)
}

// agrees compares the end of the source's list with the cluster's list. That cannot show that they are
// one list, but it tells the operator of a wrong source or cluster that has no founding id.
func (j *Join) agrees(ctx context.Context) error {
	index, last, length, err := j.Source.Last()
	if err != nil || length == 0 {
		return err
	}
	have, err := j.Cluster.Length(ctx)
	if err != nil {
		return fmt.Errorf("get the length of the cluster's list: %w", err)
	}
	if have < length {
		return fmt.Errorf("%w: %s, but the cluster's list has only %s: the lists differ", storage.ErrForeign, j.Source.About(), countEntries(have))
	}
	if last == nil {
		return nil
	}
	v, err := j.Cluster.Get(ctx, index)
	if errors.Is(err, listclient.ErrTrimmed) {
		return nil // the cluster no longer has a value to compare
	}
	if err != nil {
		return fmt.Errorf("get entry %d of the cluster's list: %w", index, err)
	}
	if !large.StandsFor(last, v.Payload()) {
		return fmt.Errorf("%w: entry %d of %s differs from the cluster's: the lists differ", storage.ErrForeign, index, j.Source.About())
	}
	return nil
}

// leaving returns the members that the new one replaces: the one whose store is in the
// folder, and the one at its address.
func (j *Join) leaving() (leaving []listclient.Member, err error) {
	identity, err := storage.ReadIdentity(j.Folder.dir)
	known := err == nil
	if known && (identity.Cluster != j.cluster || identity.Role != protocol.RoleServer) {
		return nil, fmt.Errorf("%w: %s belongs to %s, but the servers to cluster %s; check both, or move this folder aside, and run the command again",
			storage.ErrForeign, j.Folder.dir, identity, j.cluster)
	}
	if old := (meeting.Card{Founding: storage.ReadFounding(j.Folder.dir, identity)}); meeting.Meet(old, j.clusterCard()).Relation == meeting.Other {
		known = false // its number means another member here
	}
	voters := 0
	for _, m := range j.members.Members {
		switch replaced := known && m.ID == identity.ID || config.SameAddress(m.Address, j.Address); {
		case replaced && m.Kind != "":
			return nil, fmt.Errorf("member %s is a %s, and would become a full member: remove it, add it again with 'paxos member add --%s', and start it with --join and an empty folder",
				m.ID, m.Kind, m.Kind)
		case replaced:
			leaving = append(leaving, m)
		case m.Voter:
			voters++
		}
	}
	if voters == 0 {
		return nil, errors.New("cannot remove the only voter of the cluster")
	}
	return leaving, nil
}

func (j *Join) do(ctx context.Context, p *Plan, report func(string, ...any)) error {
	if err := j.Folder.begin(); err != nil { // fail before the members change
		return err
	}
	if err := j.Source.Prepare(ctx, report); err != nil {
		return err
	}
	if err := j.checkFounding(); err != nil { // a fetched list may have come from another server
		return err
	}
	if err := cmp.Or(j.makeRoom(ctx, report), rebuilds.CheckWritable(j.Folder.dir)); err != nil {
		return err
	}
	leaving, err := j.leaving()
	if err != nil {
		return err
	}
	for _, m := range leaving {
		report("removing member %s (%s)", m.ID, m.Address)
		if _, err := j.Cluster.RemoveMember(ctx, m.ID); err != nil {
			return fmt.Errorf("remove member %s: %w", m.ID, err)
		}
	}
	id, err := j.admit(ctx, report)
	if err != nil {
		return err
	}
	report("creating a store for member %s", id)
	want := storage.Identity{Cluster: j.cluster, Role: protocol.RoleServer, ID: id}
	before, err := j.Folder.rebuild(j.Now, p, func(dir string) error {
		if err := j.create(dir, want); err != nil {
			return err
		}
		return demandEmptyMachine(dir, j.Source)
	})
	if err != nil {
		return err
	}
	report("installed the new store of member %s%s", id, keptMessage(before))
	return nil
}

// admit adds the new member to the cluster and returns its number.
func (j *Join) admit(ctx context.Context, report func(string, ...any)) (protocol.NodeID, error) {
	report("adding %s", j.Address)
	m, err := j.Cluster.AddMember(ctx, j.Address)
	if err != nil {
		return 0, fmt.Errorf("add %s: %w", j.Address, err)
	}
	at := slices.IndexFunc(m.Members, func(x listclient.Member) bool { return x.Address == j.Address })
	switch {
	case at < 0:
		return 0, fmt.Errorf("add %s: not in the member list afterwards: %s", j.Address, describeMembers(m.Members))
	case m.Members[at].Voter, slices.ContainsFunc(j.members.Members, func(x listclient.Member) bool { return x.ID == m.Members[at].ID }):
		// Another store may have voted under this number (rule 10).
		return 0, fmt.Errorf("add %s: member %s at this address is not new; run the repair again", j.Address, m.Members[at].ID)
	}
	return m.Members[at].ID, nil
}

func describeMembers(members []listclient.Member) string {
	var all []string
	for _, m := range members {
		text := fmt.Sprintf("member %s (%s)", m.ID, m.Address)
		if !m.Voter {
			text += " without a vote"
		}
		all = append(all, text)
	}
	return cmp.Or(strings.Join(all, ", "), "no members")
}
