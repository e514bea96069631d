//go:build !race

package node

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/node/messages"
	"paxos/internal/transport"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
)

// manualCluster runs processes step by step, with a simulated clock, a lossy network and
// slow disks, all driven by one seed. It records everything that the processes send.
//
// A Process starts no goroutine, so the race detector has nothing to watch, and only makes a test
// ten times slower. So the files that use this cluster have the build constraint !race, and tests
// with goroutines belong in other files.
type manualCluster struct {
	t       testing.TB
	rng     *rand.Rand
	now     protocol.Time
	hosts   []*manualHost
	under   []delivery // in flight, unordered
	clients []*handClient
	noted   [][]byte
	loss    float64
	seed    uint64
	voters  int
	quiet   bool // record nothing
	// far is added to the time that a datagram takes, and sync to that of a commit or a job of the worker.
	far, sync time.Duration
	ordered   bool // datagrams arrive in order, as on a connection
	// ended, if set, is called when a process ends with an error, which otherwise fails the test.
	ended func(*manualHost, error)
}

// delivery is a datagram in flight to a host.
type delivery struct {
	at   protocol.Time
	to   *wire
	data transport.Datagram
	// If set, the connection from this peer ends, and there is no datagram.
	ended protocol.NodeID
}

// manualHost is a host that runs a process.
type manualHost struct {
	w       *manualCluster
	peer    protocol.Peer
	fs      *vfs.Mem
	db      *kv.Memory
	wire    *wire
	process *Process
	lives   int
	tune    func(*Options, *Env)
	// Times at which the disk, the worker and the catch-up server finish; 0 if idle.
	commit, work, serve protocol.Time
}

// wire is a host's transport.
type wire struct {
	w      *manualCluster
	peer   protocol.Peer
	groups []protocol.Group
	in     []transport.Datagram
	ending []protocol.NodeID // peers whose connections the next Receive reports as ended
	ended  []protocol.NodeID // peers whose connections the last Receive reported as ended
	deaf   *wire             // does not receive this wire's datagrams; may be nil
	far    time.Duration     // added to the time of the datagrams to and from this wire
	mtu    int               // longer datagrams to this wire are lost; 0: none are
	rate   int               // bytes per second to this wire, through a queue without a limit; 0: any number
	idleAt protocol.Time     // when that queue is empty
}

func (x *wire) Send(out []transport.Datagram) {
	for _, d := range out {
		d.Data = bytes.Clone(d.Data)
		if !x.w.quiet {
			x.w.note(d.Data, "datagram %d %v from %v", d.Group, d.Only, x.peer)
		}
		for _, to := range x.w.wires() {
			if to == x || to == x.deaf || !slices.Contains(to.groups, d.Group) || d.Only.Role == protocol.RoleServer && d.Only != to.peer {
				continue
			}
			if x.w.rng.Float64() >= x.w.loss && (to.mtu == 0 || len(d.Data) <= to.mtu) {
				at := x.w.now.Add(x.w.far + time.Duration(50+x.w.rng.IntN(400))*time.Microsecond)
				if x.w.ordered {
					at = x.w.now.Add(x.w.far)
				}
				if to.rate > 0 {
					to.idleAt = max(to.idleAt, at).Add(time.Duration(len(d.Data)) * time.Second / time.Duration(to.rate))
					at = to.idleAt
				}
				x.w.under = append(x.w.under, delivery{at: at.Add(x.far + to.far), to: to, data: d})
			}
		}
	}
}

func (x *wire) Receive(into []transport.Datagram) ([]transport.Datagram, error) {
	into = append(into, x.in...)
	x.in = x.in[:0]
	x.ended, x.ending = x.ending, nil
	return into, nil
}

func (x *wire) Disconnected() []protocol.NodeID { return x.ended }

// hangUp ends the connections from a host to others, after all datagrams in flight.
func (h *manualHost) hangUp(to ...*manualHost) {
	for _, other := range to {
		h.w.under = append(h.w.under, delivery{at: h.w.now.Add(time.Millisecond), to: other.wire, ended: h.peer.ID})
	}
}

func (x *wire) Wake()                  {}
func (x *wire) WakeAt(time.Time)       {}
func (x *wire) MaxDatagram() int       { return 1400 }
func (x *wire) Window() int            { return 64 << 10 }
func (x *wire) Stats() transport.Stats { return transport.Stats{} }
func (x *wire) Close() error           { return nil }

func newManualCluster(t testing.TB, seed uint64, voters int) *manualCluster {
	return &manualCluster{t: t, rng: rand.New(rand.NewPCG(seed, 1)), now: 1, seed: seed, voters: voters}
}

// note records data that left a process, to compare runs.
func (w *manualCluster) note(data []byte, format string, args ...any) {
	w.noted = append(w.noted, fmt.Appendf(nil, "%d "+format, append([]any{w.now}, args...)...), data)
}

func (w *manualCluster) wires() (all []*wire) {
	for _, h := range w.hosts {
		all = append(all, h.wire)
	}
	for _, c := range w.clients {
		all = append(all, c.wire)
	}
	return all
}

var everyGroup = []protocol.Group{protocol.GroupProposers, protocol.GroupAcceptors, protocol.GroupLearners}

// host adds a host that does not run a process yet.
func (w *manualCluster) host(role protocol.Role, id protocol.NodeID) *manualHost {
	peer := protocol.Peer{Role: role, ID: id}
	groups := role.Joins()
	if role == protocol.RoleServer {
		groups = everyGroup
	}
	h := &manualHost{
		w: w, peer: peer, fs: vfs.NewMem(w.rng.Uint64()), db: kv.NewMemory(),
		wire: &wire{w: w, peer: peer, groups: groups}, tune: func(*Options, *Env) {},
	}
	w.hosts = append(w.hosts, h)
	return h
}

func (h *manualHost) open() error {
	quorum, err := protocol.QuorumOf(h.w.voters)
	if err != nil {
		return err
	}
	h.lives++
	rng := rand.New(rand.NewPCG(h.w.seed, uint64(h.peer.Role)<<40|uint64(h.peer.ID)<<20|uint64(h.lives)))
	o := Options{
		Self: h.peer, Cluster: 7, Quorum: quorum, Transport: h.wire, DataDir: "store", Init: h.lives == 1,
		FS: h.fs, OpenDB: h.db.Open, CheckpointBytes: 8 << 10, SegmentBytes: 16 << 10, LogBytes: 32 << 10,
		Budgets: Budgets{Votes: 64 << 10, Open: 1 << 10, Cache: 32 << 10, Held: 64 << 10, Window: 32 << 10, Fetch: 32 << 10, Frontend: 8 << 10},
	}
	for id := 1; id <= h.w.voters; id++ {
		o.Members = append(o.Members, Member{ID: protocol.NodeID(id), Address: fmt.Sprintf("server%d:1", id)})
	}
	e := Env{Now: func() protocol.Time { return h.w.now }, Random: rng.Uint64}
	if !h.w.quiet {
		e.Watch.Sent = func(s protocol.Send) {
			h.w.note(protocol.AppendMessage(nil, 7, protocol.Sender{Peer: h.peer}, s.Msg), "%v sends to %d %v", h.peer, s.To, s.Only)
		}
	}
	h.tune(&o, &e)
	h.commit, h.work, h.serve = 0, 0, 0
	h.process, err = OpenProcess(o, e)
	return err
}

func (h *manualHost) start() *manualHost {
	if err := h.open(); err != nil {
		h.w.t.Fatalf("%v: %v", h.peer, err)
	}
	return h
}

// crash simulates a power failure.
func (h *manualHost) crash() {
	h.process.Abandon()
	h.process = nil
	h.wire.in, h.wire.ending = nil, nil
	h.fs, h.db = h.fs.Crash(), h.db.Crash()
}

// soon returns a random time at which an operation that takes about d finishes.
func (w *manualCluster) soon(d time.Duration) protocol.Time {
	return w.now.Add(d/2 + time.Duration(w.rng.Int64N(int64(d))))
}

// plan starts the pending operations of the disk, the worker and the catch-up server.
func (h *manualHost) plan() {
	for _, x := range []struct {
		waits bool
		at    *protocol.Time
		takes time.Duration
	}{
		{h.process.Committing(), &h.commit, 500 * time.Microsecond},
		{h.process.Working(), &h.work, 3 * time.Millisecond},
		{h.process.Serving(), &h.serve, 200 * time.Microsecond},
	} {
		if x.waits && *x.at == 0 {
			*x.at = h.w.soon(x.takes)
			// A group that has only messages needs no sync.
			if records, _ := h.process.loop.disk.Waiting(); x.at == &h.work || x.at == &h.commit && records > 0 {
				*x.at = x.at.Add(h.w.sync)
			}
			if x.at == &h.commit {
				h.process.BeginCommit()
			}
		}
	}
}

// next returns the host's next event and its time.
func (h *manualHost) next() (at protocol.Time, do func() error) {
	at, ok := h.process.Deadline()
	if do = h.process.Turn; !ok {
		at = 1 << 62
	}
	if len(h.wire.in)+len(h.wire.ending) > 0 {
		at = h.w.now
	}
	for _, x := range []struct {
		at *protocol.Time
		do func() error
	}{{&h.commit, h.process.Commit}, {&h.work, h.process.Work}, {&h.serve, h.process.Serve}} {
		if *x.at != 0 && *x.at < at {
			at, do = *x.at, func() error { *x.at = 0; return x.do() }
		}
	}
	return max(at, h.w.now), do
}

// step runs the next event.
func (w *manualCluster) step() {
	best, do, who := protocol.Time(1<<62), func() error { return nil }, (*manualHost)(nil)
	for _, h := range w.hosts {
		if h.process == nil {
			continue
		}
		h.plan()
		if at, d := h.next(); at < best {
			best, do, who = at, d, h
		}
	}
	for _, c := range w.clients {
		if at := c.next(); at < best {
			best, do, who = at, c.turn, nil
		}
	}
	for i, p := range w.under {
		if p.at < best {
			best, do, who = p.at, func() error { w.deliver(i); return nil }, nil
		}
	}
	w.now = max(w.now, best) // a test may have moved the clock past a datagram in flight
	if err := do(); err != nil && who != nil && w.ended != nil {
		who.process = nil
		w.ended(who, err)
		return
	} else if err != nil {
		w.t.Fatalf("at %v: %v", time.Duration(w.now), err)
	}
	if who != nil {
		who.checkBounds()
	}
}

// checkBounds checks rule 8.
func (h *manualHost) checkBounds() {
	for _, b := range h.process.Sizes() {
		if b.Size > b.Limit {
			h.w.t.Errorf("%v: %s: %d; the limit is %d", h.peer, b.Name, b.Size, b.Limit)
		}
	}
}

func (w *manualCluster) deliver(i int) {
	p := w.under[i]
	w.under = slices.Delete(w.under, i, i+1)
	if p.ended != 0 {
		p.to.ending = append(p.to.ending, p.ended)
		return
	}
	p.to.in = append(p.to.in, p.data)
}

// until runs events until so returns true.
func (w *manualCluster) until(what string, so func() bool) {
	w.t.Helper()
	for end := w.now.Add(2 * time.Minute); !so(); {
		if w.now > end {
			w.t.Fatalf("timed out after two simulated minutes: %s", what)
		}
		w.step()
	}
}

// pass runs events for a duration d.
func (w *manualCluster) pass(d time.Duration) {
	end := w.now.Add(d)
	w.until("time has passed", func() bool { return w.now > end })
}

// handClient is a multicast client.
type handClient struct {
	wire   *wire
	core   *client.Client
	out    protocol.Output
	values [][]byte
}

func (w *manualCluster) client(id protocol.NodeID, values []string) *handClient {
	peer := protocol.Peer{Role: protocol.RoleClient, ID: id}
	sizes, err := messages.SizesFor(1400, w.voters)
	if err != nil {
		w.t.Fatal(err)
	}
	c := &handClient{
		wire: &wire{w: w, peer: peer, groups: protocol.RoleClient.Joins()}, values: payloads(values...),
		core: client.New(client.Config{Nonce: protocol.Nonce{byte(id)}, Seed: w.rng.Uint64(), SubmitBytes: sizes.Submit}),
	}
	w.clients = append(w.clients, c)
	return c
}

func (c *handClient) next() protocol.Time {
	at, ok := c.core.Deadline()
	switch {
	case len(c.wire.in) > 0:
		at = c.wire.w.now
	case !ok:
		at = 1 << 62
	}
	return max(at, c.wire.w.now)
}

func (c *handClient) turn() error {
	now := c.wire.w.now
	in, _ := c.wire.Receive(nil)
	for _, d := range in {
		if from, m, err := protocol.DecodeMessage(7, d.Data); err == nil {
			c.core.Step(now, from, m, &c.out)
		}
	}
	if at, ok := c.core.Deadline(); ok && at <= now {
		c.core.Tick(now, &c.out)
	}
	for len(c.values) > 0 && c.core.Offer(c.values[0]) {
		c.values = c.values[1:]
	}
	c.core.Flush(now, &c.out)
	for _, s := range c.out.Now {
		data := protocol.AppendMessage(nil, 7, protocol.Sender{Peer: c.wire.peer}, s.Msg)
		c.wire.Send([]transport.Datagram{{Group: s.To, Only: s.Only, Data: data}})
	}
	c.out.Now = c.out.Now[:0]
	return c.core.Err()
}

func (h *manualHost) entries() []string { return entriesOf(h.w.t, h.process) }
