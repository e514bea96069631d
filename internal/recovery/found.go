package recovery

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"paxos/internal/sys/config"
	"paxos/internal/sys/terminal"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// Foundation makes the store with which a list server begins a new cluster, alone, with the list of
// an old cluster. Other servers join it as they join any cluster.
//
// A group of an engine.Host keeps its name, which is also the name of its folder. Plan then replaces Cluster by a new id.
type Foundation struct {
	Folder  *Folder
	Address string             // host:port of the server
	Cluster protocol.ClusterID // of the new cluster; must differ from that of the old one
	Name    string             // name that Cluster is derived from
	Source  Source
	Now     time.Time

	head    []byte // of the new store's list
	image   storage.Image
	closed  []list.Chunk
	applied protocol.Instance
	length  uint64
	floor   uint64
}

// firstID is the number of the new cluster's first member. Numbers are unique only within
// a cluster, so they start again at 1.
const firstID protocol.NodeID = 1

// Plan applies votes, which may be nil, to the list, and adds to p what Do will do.
func (f *Foundation) Plan(ctx context.Context, p *Plan, votes *Votes) error {
	sameName := config.HasName(f.Source.Cluster(), f.Name)
	group := sameName && filepath.Base(f.Folder.dir) == f.Name
	if group {
		f.Cluster = config.RenewCluster(f.Source.Cluster())
	} else if sameName || f.Cluster == f.Source.Cluster() {
		return fmt.Errorf("the new cluster would have the identity of the old one, %s, and old members could join it; choose another name, or for a host's group the folder with its name", f.Cluster)
	}
	if f.Source.Head() == nil {
		return fmt.Errorf("%s: no list found", f.Source.About())
	}
	if err := checkRole(f.Source, protocol.RoleServer); err != nil {
		return err
	}
	if err := refuseWitness(f.Source); err != nil {
		return err
	}
	s, err := list.RestoreState(f.Source.Head(), list.Options{})
	if err != nil {
		return err
	}
	saved := s.Length()
	if votes != nil {
		votes.apply(p, s)
	}
	if err := f.Source.Whole(ctx, p); err != nil {
		return err
	}
	f.image = imageFor(p, f.Source.Images().Newest, saved, s)
	s.Refound(list.FirstMembers([]protocol.Member{{ID: firstID, Address: f.Address}}))
	f.head, f.closed, f.applied, f.length = s.AppendHead(nil), s.TakeClosed(), s.Applied(), s.Length()
	f.floor = s.Front().Floor // votes may have raised it
	p.step("create a store for the only member of a new cluster %q (%s): server %s at %s, with %s up to instance %s, and all known sessions",
		f.Name, f.Cluster, firstID, f.Address, countEntries(f.length), f.applied)
	if err := f.Folder.planInstall(p); err != nil {
		return err
	}
	p.then("never use the name %q for another cluster, and run this command for one server only: each run founds another cluster", f.Name)
	f.thenStart(p) // a server, too, may have a folder with the name of its cluster
	if group {
		p.then("for a host's group instead: Host.Start with the name %s and no Peers, on a host with Dir %s and Self %s", f.Name, filepath.Dir(f.Folder.dir), f.Address)
		p.then("on each other host, stop the group and delete its folder; then AddMember, and start it with Options.Join")
	}
	p.do = f.do
	return nil
}

// thenStart adds to p how to start the cluster. A store without an image may still belong to a
// program with a state machine that has not written an image yet.
func (f *Foundation) thenStart(p *Plan) {
	program := "start the program"
	if f.image.Index == 0 {
		p.then("start it:\n      paxos server --cluster FILE --node %s --data-dir %s      # FILE contains only %s",
			terminal.ShellWords(f.Address), terminal.ShellWords(f.Folder.dir), f.Address)
		p.then("add more servers, each with an empty folder:\n      paxos member add FILE HOST:PORT, then: paxos server --cluster FILE --node HOST:PORT --data-dir DIR --join")
		program = "if the list is that of a program with package engine, start that instead of paxos server"
	}
	p.then("%s: with Options.Dir %s, Self %s, no other Peers, and Cluster empty or %s", program, f.Folder.dir, f.Address, f.Name)
	p.then("give a program's Durable machine an empty database")
	p.then("add more nodes of a program, each with an empty folder: AddMember, then start the node with Options.Join")
}

func (f *Foundation) do(_ context.Context, p *Plan, report func(string, ...any)) error {
	before, err := f.Folder.Swap(f.Now, p, func(dir string) error { return errors.Join(f.build(dir), f.Source.Close()) })
	if err != nil {
		return err
	}
	report("installed the store of the new cluster %q%s", f.Name, keptMessage(before))
	return nil
}

func (f *Foundation) build(dir string) error {
	c, err := f.Source.Contents(f.head, f.image)
	if err != nil {
		return err
	}
	c.Applied, c.ChunkCount, c.Floor = f.applied, f.length/protocol.ChunkEntries, f.floor
	older := c.Chunk
	c.Chunk = func(n uint64) ([]byte, error) {
		if len(f.closed) > 0 && n >= f.closed[0].Number { // closed by applying votes
			return list.EncodeChunk(nil, f.closed[n-f.closed[0].Number].Raw), nil
		}
		return older(n)
	}
	_, err = storage.Create(storage.Options{Dir: dir, Want: storage.Identity{Cluster: f.Cluster, Role: protocol.RoleServer, ID: firstID}}, c)
	if err != nil {
		return err
	}
	return demandEmptyMachine(dir, f.Source)
}
