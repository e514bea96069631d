package node

import (
	"cmp"
	"fmt"

	"paxos/acceptor"
	"paxos/internal/core/control"
	"paxos/internal/core/fetch"
	"paxos/internal/core/health"
	"paxos/internal/folder/diskread"
	"paxos/internal/folder/format"
	"paxos/internal/node/compare"
	"paxos/internal/node/cores"
	"paxos/internal/node/features"
	"paxos/internal/node/founding"
	"paxos/internal/node/frontend"
	"paxos/internal/node/gate"
	"paxos/internal/node/links"
	"paxos/internal/node/machine"
	"paxos/internal/node/repair"
	"paxos/internal/sys/system"
	"paxos/internal/transport"
	"paxos/learner"
	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
	"paxos/storage"
)

// open restores a process from its store. This is the only place that chooses between the roles.
func open(o Options) (engine, error) {
	o.environment = o.environment.withClockOf(o.Transport).withDefaults()
	if o.onDisk() {
		o.DataDir = system.Anchor(o.DataDir)
	}
	if o.Self.Role == protocol.RoleServer {
		o.Budgets.Queue = cmp.Or(o.Budgets.Queue, serverQueueBytes)
	}
	o.Budgets = o.Budgets.withDefaults()
	if o.FreeBytes == nil {
		o.FreeBytes = freeBytes
	}
	if o.Self.Role == protocol.RoleServer {
		return openServer(&o)
	}
	return openDatagramRole(&o)
}

// newMachine creates the cores that the role needs, in their restored states. The
// order of the random numbers is part of what the simulator repeats.
func (c *core) newMachine(restored storage.Restored, damage *repair.Queue, takesCalls bool) (*machine.Machine, error) {
	o, watch := c.o, c.o.environment.watch
	self := protocol.Sender{Peer: o.Self, Store: c.store.Identity().Store}
	vote, unreadable := c.store.Notes.Founding()
	if diskread.IsOutage(unreadable) {
		return nil, unreadable
	}
	if unreadable != nil {
		o.Log.Warn("cannot read the founding id", "error", unreadable,
			"remedy", "none if another member has the id, or the file can be read again; otherwise delete the file and restart, and the cluster gets a new one")
	}
	p := machine.Parts{
		Set: cores.Set{
			Self: self, Pins: protocol.NewStoreBindings(restored.Pins), SessionsOnly: o.sessionsOnly(), Seeds: o.Seeds,
		},
		Round:            restored.Round,
		RestoredFounding: founding.Stored{Vote: vote, Lost: unreadable != nil},
		Fetcher:          fetch.NewFetcher(c.fetcherConfig()),
		RepairFetcher:    fetch.NewFetcher(c.fetcherConfig()),
		Images:           o.Images,
		OwnImage:         func() machine.Image { return intactImage(c.store, damage) },
		Watch:            machine.Watch{Applied: c.applied, Installed: watch.Installed, Checkpointed: watch.Checkpointed},
		Meter:            c.meter,
		PolicyConfig:     c.policyConfig(),
		Condition:        func(now protocol.Time) Condition { return c.status(now).Condition },
	}
	if o.Witness {
		p.WitnessHead = restored.Head
	} else if o.Compare {
		extend := func(sum uint32, entries []byte) uint32 { return c.store.DB.Extend(sum, p.List.Applied(), entries) }
		p.Chunks = &compare.Chunks{Extend: extend}
	}
	var err error
	if p.List, err = c.restoreList(restored, p.Chunks); err != nil {
		return nil, err
	}
	seed := o.environment.random()
	p.Learner = learner.New(c.learnerConfig(self, p.Pins, seed), restored.Applied, nil)
	if o.Self.Role != protocol.RoleLearner {
		p.Features = features.NewTable(o.Self, control.VersionReport{Runs: control.LatestVersion, Machine: o.Images}, p.List, c.store.Notes.Features())
		p.Sightings = gate.NewSightings(o.Self, p.Pins, c.store.Notes.Sightings())
	}
	if o.Self.Role.Votes() {
		p.Acceptor, err = acceptor.New(c.acceptorConfig(self, p.Pins), restored.Acceptor())
		if err != nil {
			return nil, err
		}
		p.Progress = gate.NewOwn(c.progressConfig(self, &p, seed))
	}
	if o.proposes() {
		p.Proposer = proposer.New(c.proposerConfig(self, p.Pins, seed), restored.Proposer(), p.List)
	}
	recovering := p.Acceptor != nil && p.Acceptor.Recovering()
	if takesCalls || recovering { // a recovery needs a linearizable read
		dependable := func() bool { return c.machine.Dependable() } // the machine does not exist yet
		p.Frontend = frontend.New(frontend.Config{
			Self: o.Self, SubmitBytes: c.sizes.Submit, WindowBytes: o.Budgets.Frontend, Seed: o.environment.random(), Nonce: o.environment.nonce,
			Bindings: p.Pins, Dependable: dependable, Features: p.Features, ElectionMax: o.Timing.ElectionMax,
		}, p.List)
	}
	if c.reliable() {
		p.LinkTable = &links.Table{Config: c.linksConfig(seed)}
	}
	if self.Role == protocol.RoleProposer {
		p.PolicyConfig.Pings = &machine.PingGauge{Token: ^seed, BodyBytes: c.sizes.Body} // the learner's token is the seed
	}
	m := machine.New(p)
	m.NoteGaps(restored.Gaps)
	m.NoteDropped(c.store.DB.Images(), o.Images)
	return m, m.Replay(restored.Learned)
}

// intactImage returns the newest image of a store, or none if it is damaged.
func intactImage(store *storage.Store, damage *repair.Queue) machine.Image {
	generation := store.DB.Images().Newest.Generation
	if damage.Has(storage.Part{Kind: storage.PartImage, Number: uint64(generation)}) {
		return machine.Image{}
	}
	digests, _ := store.Reader.ImagePiece(generation, format.DigestsPiece) // the store reports an error itself
	return machine.Image{Generation: generation, Digests: digests}
}

// restoreList returns the list as of the checkpoint. Machine.Replay adds the decisions after it.
func (c *core) restoreList(restored storage.Restored, chunks *compare.Chunks) (*list.State, error) {
	o := listOptions(*c.o)
	o.Extend = c.store.DB.Extend
	switch { // a list server has no feed
	case c.feed != nil:
		o.OnAppend = c.feed.appended
	case chunks != nil:
		o.OnAppend = chunks.Add
	}
	if restored.Head == nil {
		return nil, errHeadless
	}
	wrongKind := c.o.Self.Role == protocol.RoleServer && list.IsSessionsOnly(restored.Head) != c.o.Witness
	if wrongKind {
		return nil, errKind(c.o.Witness)
	}
	return restored.List(o)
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
func (c *core) reliable() bool { return c.o.Self.Role == protocol.RoleServer }

// acceptWindow returns how many bytes of Accepts may be on their way to this process. The flow
// control of a connection protects its receiver, so there the transport's window is no limit.
func (c *core) acceptWindow() int {
	if _, ok := c.o.Transport.(transport.Connected); ok && c.reliable() {
		return max(c.o.Transport.Window(), c.o.Budgets.Window)
	}
	return c.o.Transport.Window()
}

func (c *core) linksConfig(life uint64) links.Config {
	return links.Config{
		Life:      life,
		BodyBytes: c.sizes.Body,
		Sent:      func(id protocol.NodeID) uint64 { return c.out.SentTo(id) }, // the outbox does not exist yet
	}
}

func (c *core) policyConfig() machine.PolicyConfig {
	o, began := c.o, c.o.environment.date()
	return machine.PolicyConfig{
		Config:    health.Config{ID: o.Self.ID, Priority: o.Priority, HandOver: o.HandOver, ElectionMax: o.Timing.ElectionMax},
		MachineAt: o.MachineAt,
		Log:       o.Log,
		Disk:      func() health.Disk { return c.diskWork(o.environment.date().Sub(began)) },
	}
}

func (c *core) fetcherConfig() fetch.FetcherConfig {
	return fetch.FetcherConfig{Window: min(c.o.Transport.Window(), c.o.Budgets.Fetch), Reliable: c.reliable()}
}

func (c *core) learnerConfig(self protocol.Sender, bindings *protocol.StoreBindings, seed uint64) learner.Config {
	config := learner.Config{
		Self: self, Quorum: c.o.Quorum, Pins: bindings, Seed: seed, MaxHeldBytes: c.o.Budgets.Held,
		ReplyBytes: c.o.Transport.Window(), PageBytes: c.sizes.Page, Reliable: c.reliable(),
	}
	if c.o.Self.Role.Votes() {
		if !c.o.Witness {
			config.CacheBytes = c.o.Budgets.Cache
		}
		// The limits include the votes, which this process holds anyway.
		config.MaxHeldBytes, config.MaxAhead = c.o.Budgets.Votes+c.o.Budgets.Held, c.o.Budgets.Open
	}
	return config
}

func (c *core) acceptorConfig(self protocol.Sender, bindings *protocol.StoreBindings) acceptor.Config {
	return acceptor.Config{
		Self: self, Pins: bindings, LeaderTimeout: c.o.Timing.ElectionMin, PageBytes: c.sizes.Page,
		MaxVoteBytes: c.o.Budgets.Votes, MaxOpen: c.o.Budgets.Open, Window: uint32(c.acceptWindow()),
	}
}

func (c *core) progressConfig(self protocol.Sender, p *machine.Parts, life uint64) gate.OwnConfig {
	return gate.OwnConfig{
		Self: self, Life: life, Formatted: c.formatted, Features: p.Features,
		Current: func() protocol.Progress {
			end := c.store.Covered()
			return protocol.Progress{Round: p.Acceptor.Promised().Round, Segment: end.Segment, Offset: uint64(end.Offset)}
		},
	}
}

func (c *core) proposerConfig(self protocol.Sender, bindings *protocol.StoreBindings, seed uint64) proposer.Config {
	return proposer.Config{
		Self: self, Quorum: c.o.Quorum, Pins: bindings, Priority: c.o.Priority, Witness: c.o.Witness, Incarnation: c.o.environment.random(), Seed: seed,
		Heartbeat: c.o.Timing.Heartbeat, ElectionMin: c.o.Timing.ElectionMin, ElectionMax: c.o.Timing.ElectionMax,
		ValueBytes: c.sizes.Value, WindowBytes: min(c.acceptWindow(), c.o.Budgets.Window), QueueBytes: c.o.Budgets.Queue,
		AwaitFounders: true,
		Reliable:      c.reliable(),
		NoAnswers:     c.o.Self.Role == protocol.RoleServer && c.o.Load == nil,
	}
}
