// doc.go shows how to run this node, and what it lacks. The numbered rules are in protocol/doc.go.

package main

import (
	"bufio"
	"bytes"
	crand "crypto/rand"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"os"
	"time"

	"paxos/acceptor"
	"paxos/client"
	"paxos/learner"
	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
	"paxos/storage"
)

const (
	cluster    = 1       // this number is in every datagram and store
	cacheBytes = 1 << 20 // of decisions, for peers that have missed some; the default keeps none
	maxLine    = 8000    // bytes with the line break, so that a line fits one value
	tick       = 5 * time.Millisecond
)

var peers = []protocol.Peer{{Role: protocol.RoleServer, ID: 1}, {Role: protocol.RoleServer, ID: 2}, {Role: protocol.RoleServer, ID: 3}}

func main() {
	id := flag.Int("id", 0, "this node: 1, 2 or 3")
	port := flag.Int("port", 7100, "node N listens on this UDP port plus N, on 127.0.0.1")
	dir := flag.String("dir", "minimal-data", "node N keeps its store in node-N in this folder")
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "Run 'minimal -id 1', '-id 2' and '-id 3', and type lines into any of them. All print one list.")
		flag.PrintDefaults()
	}
	flag.Parse()
	if *id < 1 || *id > len(peers) || *port < 0 || flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	n := open(peers[*id-1], *port, storage.Options{Dir: fmt.Sprintf("%s/node-%d", *dir, *id)})
	log.Printf("node %d has started; the list needs two running nodes", *id)
	go n.read(os.Stdin)
	n.run()
}

// node is one process. Its cores touch no clock, socket or file: they add what they want done to out.
type node struct {
	acceptor *acceptor.Acceptor // promises and votes
	proposer *proposer.Proposer // tries to lead, and proposes values
	learner  *learner.Learner   // counts the votes, and delivers the decisions in order
	list     *list.State        // applies each line once
	client   *client.Client     // repeats this node's lines until they are applied
	out      protocol.Output

	store       *storage.Store // a write-ahead log (package wal), and a database for the checkpoints
	checkpoints *storage.Checkpointer

	self protocol.Sender
	port int
	conn *net.UDPConn

	lines   chan []byte // from the input
	next    []byte      // the line for which the client has had no room
	printed uint64      // the number of lines
}

// open starts a node from what its store has: the last checkpoint, and the log after it.
func open(self protocol.Peer, port int, o storage.Options) *node {
	o.Want = storage.Identity{Cluster: cluster, Role: self.Role, ID: self.ID}
	o.Init = true // a real program allows this only at the first start (rule 10)
	o.SegmentBytes = 256 << 10
	store, restored, err := storage.Open(o)
	check(err)

	n := &node{store: store, port: port, lines: make(chan []byte, 1024)}
	n.conn, err = net.ListenUDP("udp", n.address(self))
	check(err)
	n.list, err = restored.List(list.Options{})
	check(err)
	quorum, err := protocol.QuorumOf(len(peers))
	check(err)

	// Rule 10: every store has a random id, which each message carries. The cores share a table of pins, or bindings:
	// the first id that they have seen for each acceptor. A wiped store has another id, so its votes do not count.
	n.self = protocol.Sender{Peer: self, Store: store.Identity().Store}
	pins := protocol.NewStoreBindings(restored.Pins)
	n.checkpoints = storage.NewCheckpointer(store, n.list, pins)

	// Rules 2 and 6: the acceptor gets back its promise, its votes, and the instance up to which it has erased votes.
	n.acceptor, err = acceptor.New(acceptor.Config{Self: n.self, Pins: pins}, restored.Acceptor())
	check(err)

	// Rule 3: the restored round and a new incarnation keep the proposer from using a ballot twice.
	proposing := proposer.Config{Self: n.self, Quorum: quorum, Pins: pins, Incarnation: rand.Uint64()}
	n.proposer = proposer.New(proposing, restored.Proposer(), n.list)

	// The decisions after the checkpoint are learned again, from a peer or from a new leader.
	learning := learner.Config{Self: n.self, Quorum: quorum, Pins: pins, Peers: peers, CacheBytes: cacheBytes}
	n.learner = learner.New(learning, restored.Applied, nil) // nil: the table has the restored pins already

	// With the nonce of an earlier start, the list would take new lines for repetitions, and skip them.
	var nonce protocol.Nonce
	crand.Read(nonce[:])
	n.client = client.New(client.Config{Nonce: nonce})
	return n
}

// run takes one turn after another. A turn begins with a message, or after a tick without one.
func (n *node) run() {
	start := time.Now()
	buffer := make([]byte, protocol.MaxDatagram)
	for {
		check(n.conn.SetReadDeadline(time.Now().Add(tick)))
		size, _ := n.conn.Read(buffer) // 0 after the deadline
		now := protocol.Time(time.Since(start))

		n.step(now, bytes.Clone(buffer[:size])) // the cores keep these bytes, so the next Read must not overwrite them
		n.apply(now)
		n.submit(now)
		n.commitAndSend()
		n.checkpoint()
		n.catchUp(now)
		n.print()
	}
}

// step passes a message to all cores, and each picks out the kinds that concern it: phases 1 and 2
// happen in these calls. The timers then start elections, send heartbeats, and repeat what was lost.
func (n *node) step(now protocol.Time, datagram []byte) {
	if from, m, err := protocol.DecodeMessage(cluster, datagram); err == nil { // rule 11: a damaged datagram is dropped
		n.acceptor.Step(now, from, m, &n.out)
		n.proposer.Step(now, from, m, &n.out)
		n.learner.Step(now, from, m, &n.out)
		n.client.Step(now, from, m, &n.out)
		n.checkpoints.Step(now, from, m, &n.out)
	}
	n.proposer.Tick(now, &n.out)
	n.learner.Tick(now, &n.out)
	n.client.Tick(now, &n.out)
}

// apply applies the values for which a majority has voted (rule 4), in the order of their instances.
func (n *node) apply(now protocol.Time) {
	for _, d := range n.out.Decided {
		var effects protocol.Effects
		n.list.Apply(d.Instance, d.Value, &effects)
		check(effects.Unknown)                                // a command of a later release
		n.acceptor.Learned(d.Instance)                        // it still keeps its vote (rule 7)
		n.proposer.Applied(now, d.Instance, &effects, &n.out) // a leader acknowledges the lines
	}
	n.out.Decided = nil
}

// submit has the client send new lines to the leader, which packs them into values. A new
// leader first proposes what phase 1 has found (rule 5).
func (n *node) submit(now protocol.Time) {
	for n.next != nil || len(n.lines) > 0 {
		if n.next == nil {
			n.next = <-n.lines
		}
		if !n.client.Offer(n.next) {
			break
		}
		n.next = nil
	}
	check(n.client.Err())
	n.client.Flush(now, &n.out)
	n.proposer.Flush(now, &n.out)
}

// commitAndSend syncs the promises, votes and rounds of this turn, and only then sends its messages
// (rules 1 and 3). This node is one of the peers, so its own cores get them in the same way.
func (n *node) commitAndSend() {
	sends, err := n.store.CommitOutput(&n.out)
	check(err)
	for _, s := range sends {
		datagram := protocol.AppendMessage(nil, cluster, n.self, s.Msg)
		for _, p := range peers {
			if forAll := s.Only == (protocol.Peer{}); forAll || s.Only == p {
				n.conn.WriteToUDP(datagram, n.address(p)) // an error is a lost message, which Paxos survives
			}
		}
	}
}

// checkpoint keeps the log bounded, and the acceptor from running out of room for votes (rule 8).
// Votes are erased only when a durable checkpoint has the list that they have decided (rule 7).
func (n *node) checkpoint() {
	if n.checkpoints.Due() {
		check(n.checkpoints.Write())
		n.acceptor.Trim(n.list.Applied())
		n.learner.Checkpointed(n.list.Applied())
	}
}

// catchUp fetches a peer's checkpoint if the peers have dropped the decisions that this node
// lacks (rule 6). The cores skip these instances only when that checkpoint is durable here (rule 7).
func (n *node) catchUp(now protocol.Time) {
	installed, err := n.checkpoints.CatchUp(now, n.learner, &n.out)
	check(err)
	if installed {
		applied := n.list.Applied()
		log.Printf("caught up from a peer's checkpoint; the list has length %d", n.list.Length())
		n.acceptor.Trim(applied)
		n.learner.Advance(applied)
		n.proposer.Applied(now, applied, nil, &n.out) // nil: the effects of the skipped instances are unknown
	}
}

// print prints the new lines of the list, and after a start all of them. It reads the older ones from the store.
func (n *node) print() {
	err := n.list.View().Read(n.printed, n.store, func(first uint64, _ int, block []byte) error {
		for _, line := range list.Entries(first, block) {
			_, err := fmt.Printf("%s\n", line)
			check(err)
			n.printed++
		}
		return nil
	})
	check(err)
}

// read passes lines to the loop, from a goroutine of its own. The node goes on voting when its input has ended.
func (n *node) read(r io.Reader) {
	input := bufio.NewScanner(r)
	input.Buffer(nil, maxLine)
	for input.Scan() {
		n.lines <- bytes.Clone(input.Bytes())
	}
	if err := input.Err(); err != nil {
		log.Printf("stopped reading: %v; start again with lines below %d bytes", err, maxLine)
	}
}

func (n *node) address(p protocol.Peer) *net.UDPAddr {
	return &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: n.port + int(p.ID)}
}

// check ends the process at an error. That is always safe, whereas repeating a failed write is not (rule 9).
func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
