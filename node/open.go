package node

import (
	"cmp"
	"fmt"

	"paxos/acceptor"
	"paxos/client"
	"paxos/internal/fetch"
	"paxos/learner"
	"paxos/list"
	"paxos/node/internal/catchup"
	"paxos/node/internal/compare"
	"paxos/node/internal/frontend"
	"paxos/node/internal/groupcommit"
	"paxos/node/internal/messages"
	"paxos/proposer"
	"paxos/protocol"
	"paxos/storage"
	"paxos/transport"
)

// The budgets limit a process's memory, in bytes. Each may be used twice
// while a checkpoint is being written, and uncollected garbage may take
// as much again. Their sum must therefore stay far below 64 MiB.
const (
	// checkpointBytes is the size of the values decided between two checkpoints.
	checkpointBytes = 3 << 20
	// maxVoteBytes is the size of the votes that may wait for a checkpoint before an acceptor
	// abstains. It exceeds a checkpoint that is being written plus what may be applied meanwhile.
	maxVoteBytes = 12 << 20
	// cacheBytes is the size of the recent decisions that are kept for peers that missed them.
	// It is at least as much as an acceptor can fall behind before the leader waits for it,
	// which is the size of the default receive buffer. Older decisions must be fetched in a checkpoint.
	cacheBytes = 4 << 20
	// maxWindow is the size of the Accepts that may be in flight.
	maxWindow = 1 << 20
	// maxHeldBytes is the size of the values that may wait in a learner for earlier ones.
	maxHeldBytes = 4 << 20
	// maxFetchWindow is the size of the parts of a checkpoint that may be requested at once.
	maxFetchWindow = 1 << 20
	// maxQueueBytes is the size of the commands that may wait in a leader.
	maxQueueBytes = 4 << 20
	// maxFrontendBytes is the size of the commands without
	// a session that a list server may have in flight.
	maxFrontendBytes = 2 << 20
	// segmentBytes is the size of one file of an acceptor's log.
	segmentBytes = 4 << 20
	// smallSegmentBytes is the same for roles that log only rounds and bindings.
	smallSegmentBytes = 256 << 10
)

func (o *Options) segmentSize() int64 {
	switch {
	case o.SegmentBytes != 0:
		return o.SegmentBytes
	case o.Self.Role.Votes():
		return segmentBytes
	}
	return smallSegmentBytes
}

// maxOpen is how many instances above its trim point an acceptor votes for.
const maxOpen = 1 << 16

// open restores a process from its store.
func open(o Options) (*runner, error) {
	o.environment, o.Budgets = o.environment.withClockOf(o.Transport).withDefaults(), o.Budgets.withDefaults()
	if o.FreeBytes == nil {
		o.FreeBytes = freeBytes
	}
	sizes, err := SizesFor(o.Transport.MaxDatagram(), o.Quorum.Size())
	if err != nil {
		return nil, err
	}
	if least := 4 * int64(sizes.Value); o.SegmentBytes != 0 && o.SegmentBytes < least {
		return nil, fmt.Errorf("segments of %d bytes: values of %d bytes need %d at least", o.SegmentBytes, sizes.Value, least)
	}
	meter, failure := newMeter(o.environment.now), newFailure(o.Transport.Wake)
	store, restored, err := storage.Open(storage.Options{
		Dir: o.DataDir, Init: o.Init, Head: firstHead(o), FS: o.FS, OpenDB: o.OpenDB, SegmentBytes: o.segmentSize(),
		LogBytes: o.LogBytes, TransactionBytes: o.TransactionBytes, RandomStore: o.environment.store, Journal: o.Journal,
		OnEnd: failure.fail, // also for errors that only a reader of old entries meets (rule 9)
		Want:  storage.Identity{Cluster: o.Cluster, Role: o.Self.Role, ID: o.Self.ID},
	})
	if err != nil {
		return nil, err
	}
	if o.environment.watch.Restored != nil {
		o.environment.watch.Restored(restored)
	}
	r := &runner{Options: o, sizes: sizes, store: store, meter: meter, threshold: o.checkpointThreshold(), failure: failure}
	if o.Entries != nil {
		r.feed = newFeed(store, r.failure, o)
	}
	err = r.assemble(restored)
	if err == nil {
		err = r.checkAddress()
	}
	if err != nil {
		store.Close(nil)
		return nil, fmt.Errorf("%s %d in %s: %w", o.Self.Role, o.Self.ID, o.DataDir, err)
	}
	return r, nil
}

// checkpointThreshold returns how many bytes are applied before a checkpoint starts.
// The budgets may make this less than requested, because until there is a checkpoint
//
//   - the acceptor must hold the votes. Without space for them, it would stop
//     voting, and nothing would be decided that could lead to a checkpoint;
//   - the cache must hold the decisions, for which it may grow to twice
//     its budget. Otherwise, peers that lack them could get them neither
//     from the cache nor in a checkpoint until something new is decided.
func (o *Options) checkpointThreshold() uint64 {
	b := &o.Budgets
	wanted, votes, open := cmp.Or(o.CheckpointBytes, checkpointBytes), b.Votes/2, b.Open/2
	if o.Witness { // its votes wait for the other voters' checkpoints, too
		votes, open = votes/2, open/2
	}
	return uint64(max(min(wanted, votes, open*instanceCost, 2*b.Cache), 1))
}

// firstHead returns the list of a new store. It contains the cluster's initial members,
// and becomes durable together with the store. The voters are therefore always those in
// the list, never those in the options of a later start (rules 4 and 13).
func firstHead(o Options) []byte { return list.New(listOptions(o)).AppendHead(nil) }

// assemble creates the machine, and the components that the goroutines run.
func (r *runner) assemble(restored storage.Restored) error {
	self := protocol.Sender{Peer: r.Self, Store: r.store.Identity().Store}
	parts, err := r.parts(self, restored)
	if err != nil {
		return err
	}
	r.machine = NewMachine(self, parts)
	r.machine.checkpoint = restored.Applied
	r.published.witness = r.Witness
	r.in = messages.NewInbox(r.Transport, r.Cluster, r.Self)
	r.greeting = newGreeting(r.Transport)
	r.sleeper, _ = r.Transport.(transport.Sleeper)
	r.out = &messages.Outbox{Transport: r.Transport, Cluster: r.Cluster, Self: self, Watch: r.environment.watch.Sent}
	if r.Self.Role == protocol.RoleServer || r.observes {
		r.mailbox = &mailbox{wake: r.Transport.Wake}
		r.machine.frontend = frontend.New(frontend.Config{
			Self: r.Self, SubmitBytes: r.sizes.Submit, WindowBytes: r.Budgets.Frontend, Seed: r.environment.random(), Nonce: r.environment.nonce,
		}, parts.List)
	}
	if r.Self.Role == protocol.RoleServer {
		r.out.Own = func(sends []protocol.Send) { r.mailbox.put(self, sends) }
		r.space = space{dir: r.DataDir, reserve: r.ReserveBytes, percent: int64(r.ReservePercent), free: r.FreeBytes, size: volumeBytes, available: -1}
	}
	r.disk = groupcommit.New(groupcommit.Config{
		Store: r.store, Release: r.out.Release, Fail: r.failure.fail,
		Commit: r.meter.commit, Durable: r.environment.watch.Durable, Manual: r.environment.inline,
	})
	r.worker = newWorker(r.store, listOptions(r.Options), r.failure, r.Transport.Wake)
	r.worker.brief = r.Images // the next image replaces the chunks
	r.catchup = catchup.NewServer(catchup.Config{
		Store: r.store, Send: r.out.Send, Fail: r.failure.fail, Now: r.now,
		WindowBytes: r.Transport.Window(), PageBytes: r.sizes.Page, PieceBytes: r.sizes.Piece,
	})
	r.worker.meter, r.worker.witness = r.meter, r.Witness
	if r.Once {
		r.once = once{on: true, timeoutAt: r.now().Add(onceTimeout)}
	}
	return r.addLoad(self)
}

func (r *runner) parts(self protocol.Sender, restored storage.Restored) (Parts, error) {
	p := Parts{SessionsOnly: r.sessionsOnly(), Images: r.Images, Seeds: r.Seeds, Round: restored.Round, Pins: protocol.NewStoreBindings(restored.Pins), watch: r.environment.watch, meter: r.meter}
	p.ownDigests = r.ownDigests
	if r.Compare && !r.Witness {
		p.chunks, p.replicas = new(compare.Chunks), compare.New(r.Self.ID)
	}
	var err error
	if p.List, err = r.restoreList(restored, p.chunks); err != nil {
		return p, err
	}
	seed := r.environment.random()
	p.Learner = learner.New(r.learnerConfig(self, p.Pins, seed), restored.Applied, nil)
	if r.Witness {
		p.witness = &witness{durable: listHead{restored.Applied, restored.Head}, others: map[protocol.NodeID]trimReport{}}
	}
	p.Fetcher = fetch.NewFetcher(fetch.FetcherConfig{Window: min(r.Transport.Window(), r.Budgets.Fetch)})
	if r.Self.Role.Votes() {
		p.Acceptor, err = acceptor.New(r.acceptorConfig(self, p.Pins), acceptor.Restored{
			Promised: restored.Promised, Votes: restored.Votes, Trim: restored.Applied,
		})
	}
	if r.Self.Role == protocol.RoleProposer || r.Self.Role == protocol.RoleServer {
		r.meter.measureCommits()
		p.Proposer = proposer.New(r.proposerConfig(self, p.Pins, seed), proposer.Restored{
			Round: restored.Round, Applied: restored.Applied,
		}, p.List)
	}
	return p, err
}

func (o *Options) sessionsOnly() bool {
	return o.Self.Role == protocol.RoleProposer || o.observes || o.Witness
}

func (r *runner) restoreList(restored storage.Restored, chunks *compare.Chunks) (*list.State, error) {
	o := listOptions(r.Options)
	switch { // a list server has no feed
	case r.feed != nil:
		o.OnAppend = r.feed.appended
	case chunks != nil:
		o.OnAppend = chunks.Add
	}
	if restored.Head == nil {
		return nil, errHeadless
	}
	if r.Self.Role == protocol.RoleServer && list.IsSessionsOnly(restored.Head) != r.Witness {
		return nil, errKind(r.Witness)
	}
	return list.RestoreState(restored.Head, o)
}

// errKind returns the error for the store of another kind of member.
func errKind(witness bool) error {
	if witness {
		return fmt.Errorf("%w: the store has a list, which a witness does not: start the server without --witness (Options.Witness); to replace it with a witness, remove the member and add a new one", storage.ErrForeign)
	}
	return fmt.Errorf("%w: the store is that of a witness: start the server with --witness (Options.Witness)", storage.ErrForeign)
}

// errHeadless is returned for a store that an older version left behind when its first
// start was interrupted. The initial members are unknown, and must not be guessed.
var errHeadless = fmt.Errorf("%w: the first start was interrupted before it noted who the first members are; nothing is stored: remove the folder, and start as for the first time",
	storage.ErrNotFormatted)

// listOptions returns the options of a list without a callback.
func listOptions(o Options) list.Options {
	return list.Options{SessionsOnly: o.sessionsOnly(), KeepValues: true, Members: firstMembers(o)}
}

func (r *runner) learnerConfig(self protocol.Sender, bindings *protocol.StoreBindings, seed uint64) learner.Config {
	c := learner.Config{
		Self: self, Quorum: r.Quorum, Pins: bindings, Seed: seed, MaxHeldBytes: r.Budgets.Held,
		ReplyBytes: r.Transport.Window(), PageBytes: r.sizes.Page,
	}
	if r.Self.Role.Votes() {
		if !r.Witness {
			c.CacheBytes = r.Budgets.Cache
		}
		// The limits include the votes, which this process holds anyway.
		c.MaxHeldBytes, c.MaxAhead = r.Budgets.Votes+r.Budgets.Held, r.Budgets.Open
	}
	return c
}

func (r *runner) acceptorConfig(self protocol.Sender, bindings *protocol.StoreBindings) acceptor.Config {
	return acceptor.Config{
		Self: self, Pins: bindings, LeaderTimeout: r.Timing.ElectionMin, PageBytes: r.sizes.Page,
		MaxVoteBytes: r.Budgets.Votes, MaxOpen: r.Budgets.Open, Window: uint32(r.Transport.Window()),
	}
}

func (r *runner) proposerConfig(self protocol.Sender, bindings *protocol.StoreBindings, seed uint64) proposer.Config {
	return proposer.Config{
		Self: self, Quorum: r.Quorum, Pins: bindings, Priority: r.Priority, Witness: r.Witness, Incarnation: r.environment.random(), Seed: seed,
		Heartbeat: r.Timing.Heartbeat, ElectionMin: r.Timing.ElectionMin, ElectionMax: r.Timing.ElectionMax,
		ValueBytes: r.sizes.Value, WindowBytes: min(r.Transport.Window(), r.Budgets.Window), QueueBytes: r.Budgets.Queue,
	}
}

// addLoad adds the client of Options.Load to this process.
func (r *runner) addLoad(self protocol.Sender) error {
	if r.Load == nil {
		return nil
	}
	c := client.New(client.Config{Nonce: r.environment.nonce(), Seed: r.Load.Seed, SubmitBytes: r.sizes.Submit})
	r.load = newLoad(r.Load, c, r.machine, self)
	return nil
}
