package node

import (
	"fmt"
	"net/netip"

	"paxos/internal/base/rank"
	"paxos/internal/core/describe"
	"paxos/internal/node/catchup"
	"paxos/internal/node/groupcommit"
	"paxos/internal/node/machine"
	"paxos/internal/node/messages"
	"paxos/internal/node/meter"
	"paxos/internal/node/repair"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// core has the parts that a process of every role has.
type core struct {
	o       *Options
	sizes   messages.Sizes
	failure *failure
	meter   *meter.Meter

	store   *storage.Store
	machine *machine.Machine
	in      *messages.Inbox
	out     *messages.Outbox
	disk    *groupcommit.Committer
	order   *rank.Order

	background *background
	integrity  *integrity
	spaceWatch *spaceWatch
	feed       *feed // nil without Options.Entries

	volume meter.Inquiry[*volumeFigures]

	formatted bool // the store was formatted at this start
	lag       lag
}

// now returns the machine's time: monotonic, in nanoseconds since the start.
func (c *core) now() protocol.Time { return c.o.environment.now() }

// wiring is what a role contributes to its core.
type wiring struct {
	takesCalls  bool                                              // the machine needs a front end
	own         func(self protocol.Sender, sends []protocol.Send) // receives the messages to this process; may be nil
	onHeartbeat func(leader protocol.Ballot, from netip.AddrPort) // may be nil
}

// openCore restores a process from its store.
func openCore(o *Options, w wiring) (*core, error) {
	sizes, err := messages.SizesFor(o.Transport.MaxDatagram(), o.Quorum.Size())
	if err != nil {
		return nil, err
	}
	if least := 4 * int64(sizes.Value); o.SegmentBytes != 0 && o.SegmentBytes < least {
		return nil, fmt.Errorf("segments of %d bytes: values of %d bytes need %d at least", o.SegmentBytes, sizes.Value, least)
	}
	c := &core{
		o:       o,
		sizes:   sizes,
		failure: newFailure(o.Transport.Wake),
		meter:   meter.New(o.environment.now, o.proposes()),
		in:      messages.NewInbox(o.Transport, o.Cluster, o.Self),
		order:   rank.NewOrder(o.environment.date),
	}
	c.in.OnHeartbeat = w.onHeartbeat
	c.in.Network = o.Network
	c.in.Log = o.Log
	restored, err := c.openStore()
	if err != nil {
		return nil, err
	}
	if err := c.assemble(restored, w); err != nil {
		c.store.Close(nil)
		return nil, fmt.Errorf("%s %d in %s: %w", o.Self.Role, o.Self.ID, o.DataDir, err)
	}
	return c, nil
}

// openStore opens or formats the store, and returns its contents.
func (c *core) openStore() (restored storage.Restored, err error) {
	o := c.o
	c.store, restored, err = storage.Open(storage.Options{
		Dir: o.DataDir, Init: o.Init, FS: o.FS, OpenDB: o.OpenDB, Journal: o.Journal,
		SegmentBytes: o.segmentSize(), LogBytes: o.logSize(), TransactionBytes: o.TransactionBytes,
		Want: storage.Identity{Cluster: o.Cluster, Role: o.Self.Role, ID: o.Self.ID},
		RandomStore: func() protocol.StoreID {
			c.formatted = true
			return o.environment.store()
		},
		// The list of a new store has the initial members, and becomes durable together with the store. The
		// voters are therefore always those in the list, never those in the options of a later start (rules 4 and 13).
		Head:    list.New(listOptions(*o)).AppendHead(nil),
		Salvage: o.maySalvage,
		OnEnd:   c.failure.fail, // also for errors that only a reader of old entries meets (rule 9)
		// Only a read calls this, and none happens before the core is complete.
		OnDamage: func(d *storage.Damage) { c.integrity.onDamage(d) },
	})
	if err != nil {
		return restored, err
	}
	if o.environment.watch.Restored != nil {
		o.environment.watch.Restored(restored)
	}
	logCut(o.Log, &restored)
	o.warnIfLogIsElsewhere()
	return restored, nil
}

// assemble creates the machine, and the parts around it. Each uses only those before it.
func (c *core) assemble(restored storage.Restored, w wiring) (err error) {
	o := c.o
	if o.Entries != nil {
		c.feed = newFeed(c.store, c.failure, *o)
		if err := c.failure.reason(); err != nil { // its position could not be read
			return err
		}
	}
	damage := new(repair.Queue)
	if c.machine, err = c.newMachine(restored, damage, w.takesCalls); err != nil {
		return err
	}
	self := c.machine.Self
	c.out = &messages.Outbox{Transport: o.Transport, Cluster: o.Cluster, Self: self, Watch: o.environment.watch.Sent, Log: o.Log}
	if w.own != nil {
		c.out.Own = func(sends []protocol.Send) { w.own(self, sends) }
	}
	upkeep := newUpkeep(o, c.store, func() uint64 { return damage.State().Repairs })
	c.disk = groupcommit.New(groupcommit.Config{
		Store: c.store,
		Commit: func(s *storage.Store, b *storage.Batch) error {
			defer upkeep.request()
			c.order.Enter(rank.Writes)
			defer c.order.Leave(rank.Writes)
			return c.meter.Commit(s, b)
		},
		Durable: o.environment.watch.Durable,
		Release: c.out.Release,
		Fail:    c.failure.fail,
		Yield:   o.environment.scheduler.yield,
	})
	peers := catchup.NewServer(catchup.Config{
		Store: c.store, Order: c.order, Send: c.out.Send, Fail: c.failure.fail, Now: c.now,
		WindowBytes: o.Transport.Window(), PageBytes: c.sizes.Page, PieceBytes: c.sizes.Piece,
	})
	worker := newWorker(workerConfig{
		store: c.store, disk: c.disk, meter: c.meter, failure: c.failure,
		list: listOptions(*o),
		encoding: list.Encoding{
			Brief: o.Images, // the next image replaces the chunks
			Whole: !o.servesReaders(),
		},
		pool:        o.environment.scheduler.newPool(),
		witness:     o.Witness,
		lateVotes:   o.environment.scheduler.patience(lateVotes),
		spare:       o.spareBytes,
		optional:    o.optionalBytes,
		releaseIdle: peers.ReleaseIdle,
		wake:        o.Transport.Wake,
	})
	c.integrity = newIntegrity(c, damage, upkeep, worker.encode)
	c.background = newBackground(c, worker, peers)
	c.spaceWatch = newSpaceWatch(c)
	return c.checkAddress()
}

// applied is called for each decision, after the list has applied it.
func (c *core) applied(i protocol.Instance, value []byte) {
	// There is no machine yet during the replay of the log, whose decisions are those of an earlier life.
	if c.machine != nil && c.o.Log.IsTrace() {
		c.o.Log.Trace("decided", "instance", i.String(), "value", describe.Style{}.Text(protocol.Value(value)), "length", c.machine.List.Length())
	}
	if watch := c.o.environment.watch.Applied; watch != nil {
		watch(i, value)
	}
}

// refeed makes the feed continue from the whole list, after entries have arrived in another way than one by one.
func (c *core) refeed() {
	if c.feed != nil {
		c.feed.restored(c.machine.List, c.machine.FirstKept())
	}
}

// checkAddress refuses a store that is started at the address of another member, because
// its folder was copied or swapped. Two processes would otherwise act as one acceptor,
// and the others could not detect it, because they know the store (rule 10).
//
// The list in the store contains the member's address. A different one is accepted only
// if the operator has recorded the move (Options.Moved). An address that belongs to no
// member in the list may be another spelling of the right one, so it is only logged.
func (c *core) checkAddress() error {
	if c.o.Address == "" || c.o.Moved {
		return nil
	}
	members := c.machine.List.Members()
	own, other := addressOwner(meter.MembersOf(&members), c.o.Self.ID, c.o.Address)
	switch {
	case other.ID != 0:
		return fmt.Errorf("%w: the store in %s is that of member %s, at %s, but it is started at %s, the place of member %s: name the folder of that member, or start this one in its own place; if member %s has moved there: paxos member move",
			storage.ErrForeign, c.o.DataDir, c.o.Self.ID, own, c.o.Address, other.ID, c.o.Self.ID)
	case own != "":
		c.o.Log.Warn("started at another address than the one that the others know; they reach this member only if both lead here; if it has moved, record that with 'paxos member move'",
			"known", own, "started_at", c.o.Address)
	}
	return nil
}
