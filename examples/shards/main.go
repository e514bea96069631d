package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"log"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"paxos/engine"
)

// store is the state machine of a shard. It is a set, and a command is a key to add.
type store map[string]bool

func (s store) Apply(command []byte) any {
	if !utf8.Valid(command) { // a snapshot in JSON would change it
		return errors.New("the key is not UTF-8")
	}
	s[string(command)] = true
	return nil
}

func (s store) Snapshot(w io.Writer) error { return json.NewEncoder(w).Encode(s) }

func (s store) Restore(r io.Reader) error {
	clear(s)
	return json.NewDecoder(r).Decode(&s)
}

// server is a host of groups, which other servers reach at its address.
type server struct {
	*engine.Host
	address, dir string
}

// node is the part of a shard on one server.
type node struct {
	*engine.Engine
	store  store
	server server
}

// shard is a group of three nodes.
type shard struct {
	name  string
	mu    sync.Mutex
	nodes []node // replaced, never modified
}

func (s *shard) members() []node {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.nodes
}

// start adds a node on a server. The options are those of a new group, or of a node that joins one.
func (s *shard) start(ctx context.Context, on server, o engine.Options) error {
	state := store{}
	e, err := on.Start(ctx, s.name, state, o)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes = append(s.nodes[:len(s.nodes):len(s.nodes)], node{e, state, on})
	return nil
}

// write writes a key through any node. After an error, the write is repeated, even if it may have been done.
// That is safe only because adding a key twice changes nothing; see engine.ErrUnknown.
func (s *shard) write(ctx context.Context, key string) error {
	for try := 0; ; try++ {
		nodes := s.members()
		attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
		result, err := nodes[try%len(nodes)].Propose(attempt, []byte(key))
		cancel()
		if refusal, refused := result.(error); refused {
			return refusal
		}
		if err == nil || ctx.Err() != nil || errors.Is(err, engine.ErrTooLong) {
			return err
		}
	}
}

// move replaces the shard's first node by one on another server.
func (s *shard) move(ctx context.Context, to server) error {
	nodes := s.members()
	leaves, stays := nodes[0], nodes[1]
	if err := stays.AddMember(ctx, to.address); err != nil {
		return err
	}
	if err := s.start(ctx, to, engine.Options{Peers: addresses(leaves.server, stays.server), Join: true}); err != nil {
		return err
	}
	if err := stays.ReplaceMember(ctx, leaves.ID(), to.address); err != nil { // waits until the new node votes
		return err
	}
	s.mu.Lock()
	s.nodes = s.nodes[1:]
	s.mu.Unlock()
	if err := leaves.Stop(); err != nil {
		return err
	}
	return os.RemoveAll(filepath.Join(leaves.server.dir, s.name)) // otherwise, the shard could not return
}

func addresses(servers ...server) (all []string) {
	for _, s := range servers {
		all = append(all, s.address)
	}
	return all
}

func shardOf(shards []*shard, key string) *shard {
	h := fnv.New32a()
	h.Write([]byte(key))
	return shards[h.Sum32()%uint32(len(shards))]
}

func main() {
	dir, err := os.MkdirTemp("", "shards") // a real program keeps its folder
	if err != nil {
		log.Fatal(err)
	}
	err = run(os.Stdout, dir, []string{"127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003", "127.0.0.1:7004"}, 16)
	if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
		log.Fatal(err)
	}
}

// run starts a server at each of four addresses, and moves all shards while clients write.
func run(out io.Writer, dir string, at []string, count int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	var servers []server
	for _, address := range at {
		stores := filepath.Join(dir, address)
		host, err := engine.StartHost(engine.HostOptions{Dir: stores, Self: address, Journal: true})
		if err != nil {
			return err
		}
		defer host.Stop()
		servers = append(servers, server{host, address, stores})
	}
	var shards []*shard
	for i := range count {
		s := &shard{name: fmt.Sprintf("shard-%d", i)}
		on := []server{servers[i%4], servers[(i+1)%4], servers[(i+2)%4]} // the fourth has no node of this shard
		for _, server := range on {
			if err := s.start(ctx, server, engine.Options{Peers: addresses(on...), Init: true}); err != nil {
				return err
			}
		}
		shards = append(shards, s)
	}
	fmt.Fprintf(out, "%d shards run on %d servers\n", count, len(servers))

	written, err := writeWhile(ctx, shards, func() error {
		for i, s := range shards {
			if err := s.move(ctx, servers[(i+3)%4]); err != nil {
				return fmt.Errorf("move %s: %w", s.name, err)
			}
			fmt.Fprintf(out, "%s moved from %s to %s\n", s.name, servers[i%4].address, servers[(i+3)%4].address)
		}
		return nil
	})
	if err != nil {
		return err
	}
	found := 0
	for _, s := range shards {
		last := s.members()[2] // the new node
		if err := last.Query(ctx, func() { found += len(last.store) }); err != nil {
			return err
		}
	}
	fmt.Fprintf(out, "clients wrote %d keys meanwhile, and the new nodes have %d\n", written, found)
	if found != written {
		return errors.New("keys were lost")
	}
	return nil
}

// writeWhile runs clients, which write new keys until work returns. It returns the number of keys.
func writeWhile(ctx context.Context, shards []*shard, work func() error) (int, error) {
	const clients = 8
	var written atomic.Int64
	var done atomic.Bool
	var all sync.WaitGroup
	errs := make([]error, clients+1)
	for c := range clients {
		all.Go(func() {
			for n := 0; !done.Load() && errs[c] == nil; n++ {
				key := fmt.Sprintf("client %d, key %d", c, n)
				if errs[c] = shardOf(shards, key).write(ctx, key); errs[c] == nil {
					written.Add(1)
				}
			}
		})
	}
	errs[clients] = work()
	done.Store(true)
	all.Wait()
	return int(written.Load()), errors.Join(errs...)
}
