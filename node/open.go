package node

import (
	"cmp"
	"fmt"
	"net/netip"

	"paxos/acceptor"
	"paxos/client"
	"paxos/internal/fetch"
	"paxos/learner"
	"paxos/list"
	"paxos/node/internal/catchup"
	"paxos/node/internal/compare"
	"paxos/node/internal/features"
	"paxos/node/internal/frontend"
	"paxos/node/internal/groupcommit"
	"paxos/node/internal/messages"
	"paxos/node/internal/portcheck"
	"paxos/proposer"
	"paxos/protocol"
	"paxos/storage"
	"paxos/transport"
)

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
	r := &runner{Options: o, sizes: sizes, meter: newMeter(o.environment.now), threshold: o.checkpointThreshold(), failure: newFailure(o.Transport.Wake)}
	store, restored, err := storage.Open(storage.Options{
		Dir: o.DataDir, Init: o.Init, Head: firstHead(o), FS: o.FS, OpenDB: o.OpenDB, SegmentBytes: o.segmentSize(),
		LogBytes: o.logSize(), TransactionBytes: o.TransactionBytes, RandomStore: o.environment.store, Journal: o.Journal,
		OnEnd:    r.failure.fail, // also for errors that only a reader of old entries meets (rule 9)
		OnDamage: r.onDamage, Salvage: o.maySalvage,
		Want: storage.Identity{Cluster: o.Cluster, Role: o.Self.Role, ID: o.Self.ID},
	})
	if err != nil {
		return nil, err
	}
	if o.environment.watch.Restored != nil {
		o.environment.watch.Restored(restored)
	}
	r.store = store
	r.logCut(&restored)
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
	r.upkeep = newUpkeep(&r.Options, r.store, func() uint64 { return r.damage.State().Repairs })
	r.machine = NewMachine(self, parts)
	r.machine.checkpoint = restored.Applied
	r.published.witness = r.Witness
	r.in = messages.NewInbox(r.Transport, r.Cluster, r.Self)
	r.greeting = newGreeting(r.Transport)
	if r.PortCheck && (r.Self.Role == protocol.RoleAcceptor || r.Self.Role == protocol.RoleProposer) {
		r.leaderPort = portcheck.New(cmp.Or(r.Timing.Heartbeat, proposer.DefaultHeartbeat), r.Transport.Wake, r.Log)
		r.in.OnHeartbeat = func(b protocol.Ballot, from netip.AddrPort) { r.leaderPort.Heard(r.now(), b, from) }
	}
	r.sleeper, _ = r.Transport.(transport.Sleeper)
	r.out = &messages.Outbox{Transport: r.Transport, Cluster: r.Cluster, Self: self, Watch: r.environment.watch.Sent}
	if r.Self.Role == protocol.RoleServer || r.observes {
		r.mailbox = &mailbox{wake: r.Transport.Wake}
	}
	if r.mailbox != nil || r.machine.recovering() { // a recovery needs a linearizable read
		r.machine.frontend = frontend.New(frontend.Config{
			Self: r.Self, SubmitBytes: r.sizes.Submit, WindowBytes: r.Budgets.Frontend, Seed: r.environment.random(), Nonce: r.environment.nonce,
			Bindings: parts.Pins, Recovering: r.machine.recovering, Features: parts.features, ElectionMax: r.Timing.ElectionMax,
		}, parts.List)
	}
	if r.Self.Role == protocol.RoleServer {
		r.out.Own = func(sends []protocol.Send) { r.mailbox.put(self, sends) }
		r.space = space{dir: r.DataDir, reserve: r.ReserveBytes, percent: int64(r.ReservePercent), free: r.FreeBytes, size: volumeBytes, available: -1}
	}
	r.disk = groupcommit.New(groupcommit.Config{
		Store: r.store, Release: r.out.Release, Fail: r.failure.fail,
		Commit: r.commit, Durable: r.environment.watch.Durable, Manual: r.environment.inline,
	})
	r.leadership = leadership{Options: &r.Options, m: r.machine, commits: r.disk}
	r.worker = newWorker(r.store, listOptions(r.Options), r.failure, r.Transport.Wake)
	r.worker.brief = r.Images // the next image replaces the chunks
	r.pace.backlog = r.store.Backlog()
	r.worker.spare, r.worker.backlog = r.spareBytes, r.pace.backlog
	r.catchup = catchup.NewServer(catchup.Config{
		Store: r.store, Send: r.out.Send, Fail: r.failure.fail, Now: r.now,
		WindowBytes: r.Transport.Window(), PageBytes: r.sizes.Page, PieceBytes: r.sizes.Piece,
	})
	r.worker.meter, r.worker.witness, r.worker.disk = r.meter, r.Witness, r.disk
	r.worker.releaseIdle, r.repairer = r.catchup.ReleaseIdle, r.newRepairer()
	if r.Once {
		r.once = once{on: true, timeoutAt: r.now().Add(onceTimeout)}
	}
	if r.Load != nil {
		c := client.New(client.Config{Nonce: r.environment.nonce(), Seed: r.Load.Seed, SubmitBytes: r.sizes.Submit})
		r.load = newLoad(r.Load, c, r.machine, self)
	}
	return nil
}

// commit makes a group of records durable.
func (r *runner) commit(s *storage.Store, b *storage.Batch) error {
	defer r.upkeep.noteCommit()
	return r.meter.commit(s, b)
}

func (r *runner) parts(self protocol.Sender, restored storage.Restored) (Parts, error) {
	p := Parts{SessionsOnly: r.sessionsOnly(), Images: r.Images, Seeds: r.Seeds, Round: restored.Round, Pins: protocol.NewStoreBindings(restored.Pins), watch: r.environment.watch, meter: r.meter}
	p.ownDigests = r.ownDigests
	if r.Compare && !r.Witness {
		extend := func(sum uint32, entries []byte) uint32 { return r.store.Extend(sum, p.List.Applied(), entries) }
		p.chunks, p.replicas = &compare.Chunks{Extend: extend}, compare.New(r.Self.ID)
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
	p.Fetcher = fetch.NewFetcher(r.fetcherConfig())
	// A node with a state machine reports no level, so that no other member trims the commands that it needs.
	if r.Self.Role != protocol.RoleLearner && !r.Images {
		p.features = features.NewTable(r.Self, r.store.Features())
	}
	if r.Self.Role.Votes() {
		p.Acceptor, err = acceptor.New(r.acceptorConfig(self, p.Pins), acceptor.Restored{
			Promised: restored.Promised, Votes: restored.Votes, Trim: restored.Applied, Recovering: restored.Recovering,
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

func (r *runner) restoreList(restored storage.Restored, chunks *compare.Chunks) (*list.State, error) {
	o := listOptions(r.Options)
	o.Extend = r.store.Extend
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
	state, err := list.RestoreState(restored.Head, o)
	if err == nil && state.Applied() != restored.Applied {
		return nil, fmt.Errorf("%w: the list's head is for instance %s, the checkpoint for %s", storage.ErrCorrupt, state.Applied(), restored.Applied)
	}
	return state, err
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

// reliable reports whether messages travel over connections, as those of list servers do.
func (r *runner) reliable() bool { return r.Self.Role == protocol.RoleServer }

func (r *runner) fetcherConfig() fetch.FetcherConfig {
	return fetch.FetcherConfig{Window: min(r.Transport.Window(), r.Budgets.Fetch), Reliable: r.reliable()}
}

func (r *runner) learnerConfig(self protocol.Sender, bindings *protocol.StoreBindings, seed uint64) learner.Config {
	c := learner.Config{
		Self: self, Quorum: r.Quorum, Pins: bindings, Seed: seed, MaxHeldBytes: r.Budgets.Held,
		ReplyBytes: r.Transport.Window(), PageBytes: r.sizes.Page, Reliable: r.reliable(),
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
		AwaitFounders: true,
		NoAnswers:     r.Self.Role == protocol.RoleServer && r.Load == nil,
	}
}

func (r *runner) ownDigests() ownImage {
	generation := r.store.Images().Newest.Generation
	if r.damage.Has(storage.Part{Kind: storage.PartImage, Number: uint64(generation)}) {
		return ownImage{}
	}
	digests, _ := r.store.ImagePiece(generation, storage.DigestsPiece) // the store reports an error itself
	return ownImage{generation, digests}
}

// checkAddress refuses a store that is started at the address of another member, because
// its folder was copied or swapped. Two processes would otherwise act as one acceptor,
// and the others could not detect it, because they know the store (rule 10).
//
// The list in the store contains the member's address. A different one is accepted only
// if the operator has recorded the move (Options.Moved). An address that belongs to no
// member in the list may be another spelling of the right one, so it is only logged.
func (r *runner) checkAddress() error {
	if r.Address == "" || r.Moved {
		return nil
	}
	members := r.machine.List.Members()
	own, other := addressOwner(toMembers(&members), r.Self.ID, r.Address)
	switch {
	case other.ID != 0:
		return fmt.Errorf("%w: the store in %s is that of member %s, at %s, but it is started at %s, the place of member %s: name the folder of that member, or start this one in its own place; if member %s has moved there: paxos member move",
			storage.ErrForeign, r.DataDir, r.Self.ID, own, r.Address, other.ID, r.Self.ID)
	case own != "":
		r.Log.Warn("started at another address than the one that the others know; they reach this member only if both lead here; if it has moved, record that with 'paxos member move'",
			"known", own, "started_at", r.Address)
	}
	return nil
}
