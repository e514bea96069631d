package sim

import (
	"math/rand/v2"
	"time"

	"paxos/internal/lab/fault"
	"paxos/internal/node"
	"paxos/protocol"
)

// plan holds the parameters that are drawn from the seed before the run starts.
type plan struct {
	features
	unhealthy bool // servers may hang or get a wrong state
	acceptors int  // or list servers
	proposers int  // for ShapeRoles
	learners  int
	clients   int
	cluster   protocol.ClusterID

	datagram        int   // largest, in bytes
	buffer          int   // of a datagram receiver, in bytes
	queue           int   // of a connection, in bytes
	checkpointBytes int   // of values between two checkpoints
	segmentBytes    int64 // of a log segment
	logBytes        int64 // maximum size of the log
	tearSectors     bool
	payloadMin      int // bytes of a command
	payloadMax      int
	think           time.Duration // mean time between two calls of a client
	rest            time.Duration // all clients pause for this long after each second of work
	timing          node.Timing

	wan      bool // the processes are in different regions
	latency  time.Duration
	jitter   time.Duration
	rates    rates
	fsync    time.Duration // of a healthy disk, at best
	images   imagePlan
	frontend int                      // bytes of commands in flight that a list server admits; 0: the default
	calm     bool                     // no random delays, for a Stage
	gap      map[string]time.Duration // mean time between two scheduled faults of a kind; 0: none
}

// rates are the probabilities of faults, per datagram.
type rates struct{ loss, duplication, reordering, delay float64 }

// newPlan draws all parameters. Those that depend on the features come from
// a random source of their own, so that the options change as little as possible.
func newPlan(r, byFeature *rand.Rand, o *Options) plan {
	p := plan{features: drawFeatures(byFeature, o.Shape), cluster: protocol.ClusterID(r.Uint64() | 1)}
	if o.Machine != nil {
		p.features = presets[ShapeImages]
	}
	p.acceptors = pick(r, 1, 2, 3, 3, 3, 3, 3, 3, 3, 4, 5, 5, 5, 5, 5, 6, 7, 7)
	p.proposers, p.learners, p.clients = 1+r.IntN(3), 1+r.IntN(3), 1+r.IntN(5)
	if r.IntN(20) == 0 {
		p.clients = 20
	}
	p.drawSizes(r)
	p.drawTimes(r)
	p.drawNetwork(r, o)
	p.drawSchedule(r, o)
	p.suitFeatures(byFeature, o)
	if o.Shape == ShapeUnhealthy {
		p.favourHealthFaults()
	}
	if !p.watched { // nothing would notice them
		delete(p.gap, fault.Hang)
		delete(p.gap, fault.Diverge)
	}
	if !p.machine {
		delete(p.gap, fault.SlowImage)
	}
	p.unhealthy = p.gap[fault.Hang] > 0 || p.gap[fault.Diverge] > 0
	if o.Machine != nil {
		p.datagram, p.buffer, p.queue = 16<<10, 1<<20, 8<<20 // a caller's commands may be long
		p.images.large = 0
	}
	return p
}

// suitFeatures adapts the cluster and its load, so that each feature has something to do.
func (p *plan) suitFeatures(r *rand.Rand, o *Options) {
	if p.kinds {
		p.acceptors = pick(r, 1, 2, 2, 2, 3, 4)
	}
	if p.machine {
		p.drawImages(r)
	}
	if p.trims {
		p.shortenCommands(r)
	}
	if p.shortLog {
		p.stressStorage(r, o)
	}
	switch manyCommands := p.images.batch > 0; { // the clients of hosts leave time for sleeping
	case p.hosts && manyCommands:
		p.rest = between(r, 2*time.Second, 10*time.Second)
	case p.hosts:
		p.think = between(r, 2*time.Second, 30*time.Second)
	}
}

func (p *plan) drawSizes(r *rand.Rand) {
	p.datagram = pick(r, 1400, 1472, 1472, 2048, 4096, 7680)
	if p.servers {
		p.datagram = pick(r, 2048, 8192, 16<<10)
	}
	p.buffer = pick(r, 8*bufferCost(p.datagram), 32*bufferCost(p.datagram), 212_992)
	p.queue = pick(r, 64<<10, 256<<10, 8<<20)
	p.checkpointBytes = 4 << 10 << r.IntN(5)
	p.segmentBytes = int64(pick(r, 1, 2, 4)) * (64 << 10)
	p.tearSectors = r.IntN(2) == 0
	p.payloadMin = pick(r, 1, 8, 100)
	p.payloadMax = min(p.payloadMin*pick(r, 1, 4, 10), p.datagram/4)
	p.logBytes = p.segmentBytes * int64(pick(r, 2, 1024))
}

func (p *plan) drawTimes(r *rand.Rand) {
	p.think = between(r, time.Millisecond, time.Second)
	p.fsync = between(r, 20*time.Microsecond, 5*time.Millisecond)
	p.latency = between(r, 20*time.Microsecond, time.Millisecond)
	p.jitter = time.Duration(float64(p.latency) * r.Float64())
	if r.IntN(2) == 0 {
		p.timing = node.Timing{Heartbeat: 20 * time.Millisecond, ElectionMin: 150 * time.Millisecond, ElectionMax: 250 * time.Millisecond}
	}
}

func (p *plan) drawNetwork(r *rand.Rand, o *Options) {
	p.wan = r.IntN(4) == 0 && o.allows(fault.WAN)
	if p.wan {
		p.timing = node.Timing{}
	}
	for _, x := range []struct {
		kind string
		rate *float64
		most float64
	}{
		{fault.Loss, &p.rates.loss, 0.2}, {fault.Duplication, &p.rates.duplication, 0.2},
		{fault.Reordering, &p.rates.reordering, 0.3}, {fault.Delay, &p.rates.delay, 0.05},
	} {
		rate := []float64{0, 0, x.most / 50, x.most / 10, x.most}[r.IntN(5)] * r.Float64()
		if o.allows(x.kind) {
			*x.rate = rate
		}
	}
}

// drawSchedule draws the frequency of each kind of fault, which is often zero.
func (p *plan) drawSchedule(r *rand.Rand, o *Options) {
	p.gap = map[string]time.Duration{}
	pace := between(r, 100*time.Millisecond, 2*time.Second) // of all kinds
	usedOfTen := pick(r, 2, 5, 7, 7, 9)                     // some bugs show only while most kinds of fault are absent
	for _, kind := range fault.All {
		gap := pace * pick[time.Duration](r, 1, 3, 10, 30)
		if r.IntN(10) < usedOfTen && scheduled[kind].begin != nil && o.allows(kind) {
			p.gap[kind] = gap
		}
	}
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// upTo draws a duration from 0 to less than d.
func upTo(r *rand.Rand, d time.Duration) time.Duration { return time.Duration(r.Int64N(int64(d))) }

// between draws a duration from least to most. Each doubling in this range is equally likely.
func between(r *rand.Rand, least, most time.Duration) time.Duration {
	doublings := 1
	for x := 2 * least; x < most; x *= 2 {
		doublings++
	}
	d := least << r.IntN(doublings)
	return min(d+upTo(r, d), most)
}

// imagePlan holds the parameters of a run whose servers have a state machine with images
// (features.machine). Sizes are small, so that servers often write images, drop the front of the list,
// and need an image to catch up.
type imagePlan struct {
	every       int64         // minimum bytes of commands between two images
	state       int           // approximate size of the machine's state, in bytes
	constant    int           // size of a further part of the state that never changes, in bytes
	piece       int           // size of an image's pieces, in bytes
	transaction int           // bytes of pieces per transaction
	window      int           // bytes fetched at a time; few, so that transfers take long
	cache       int           // bytes of decisions cached for peers; too few to catch up
	batch       int           // maximum number of commands per call; large, to fill chunks
	pace        time.Duration // minimum time between two steps of the machine
	beside      bool          // images are written while commands are applied
	batcher     bool          // the machine takes its commands in batches
	syncEvery   uint64        // commands between two syncs of the machine's own disk; 0: it has none
	large       int           // maximum number of parts with the data of a large command; 0: there are none
	reach       uint64        // replaces large.Reach; short, so that the data of some commands becomes void
}

// drawImages draws the parameters, and shortens the commands, because the list must have many.
func (p *plan) drawImages(r *rand.Rand) {
	p.images = imagePlan{
		every: int64(pick(r, 1<<10, 8<<10, 24<<10)), state: pick(r, 0, 300, 3000, 12_000, 12_000),
		transaction: pick(r, 300, 3000, 1<<20), window: pick(r, 500, 2000, 1<<20), cache: pick(r, 4<<10, 64<<10, 2<<20), batch: pick(r, 100, 200, 400),
		pace: between(r, 20*time.Microsecond, 100*time.Millisecond),
	}
	p.images.piece = max(p.images.state/pick(r, 1, 4, 20), 100)
	p.payloadMin = 1
	p.payloadMax = pick(r, 1, 12, 30)
	p.think = min(p.think, 100*time.Millisecond)
	p.images.beside = r.IntN(2) == 0
	p.images.syncEvery = pick[uint64](r, 0, 0, 0, 1, 100, 3000)
	p.images.large = pick(r, 0, 0, 5, 40)
	p.images.reach = pick[uint64](r, 60, 200, 1000) * protocol.MaxPayload // of that many parts
	p.images.batcher = r.IntN(2) == 0
	p.images.constant = pick(r, 0, 1, 4) * p.images.piece
}
