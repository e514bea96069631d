package submit

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/client"
	"paxos/internal/base/stats"
	"paxos/internal/node/messages"
	"paxos/internal/node/meter"
	"paxos/internal/node/space"
	"paxos/internal/sys/logger"
	"paxos/internal/transport"
	"paxos/protocol"
)

// Run submits payloads until there are no more and all are acknowledged.
// It returns an error if ctx is cancelled, a payload is too long, or the session
// expired. The report then contains the number of payloads acknowledged before.
func Run(ctx context.Context, o Options) (Report, error) {
	var logOwner logger.Owner
	o.Log, logOwner = logger.Queued(o.Log)
	defer logOwner.Close()
	r, err := openClient(o)
	if err != nil {
		return Report{}, err
	}
	defer r.source.stop()
	defer o.Transport.Close()
	go r.source.run()
	if o.Probe != nil {
		o.Probe.Attach(o.Transport.Wake, r.addLive, r.figures(r.now()))
		defer o.Probe.Detach()
	}
	err = r.loop(ctx)
	return r.report(), err
}

// clientRunner is the event loop of a client.
type clientRunner struct {
	Options
	began  time.Time
	core   *client.Client
	in     *messages.Inbox
	out    messages.Outbox
	sends  protocol.Output
	source *source

	block        []byte // payloads taken from the source and not offered yet
	waiting      int    // number of payloads in block
	spare        []byte
	offered      uint64
	sent         uint64 // payloads that were transmitted at least once
	end          error  // returned by the source
	progress     time.Time
	reportedAcks uint64 // acknowledged payloads reported to Acked

	diagnoseAt         protocol.Time // when to check for missing answers next
	offeredAtDiagnosis uint64        // offered, at the last check
	overdue            uint64        // number of the unacknowledged payload that was warned about, from 1; 0: none
	overdueForSpace    bool          // that warning has named full disks
	acks               ackTimer
}

func openClient(o Options) (*clientRunner, error) {
	sizes, err := messages.SizesFor(o.Transport.MaxDatagram(), o.Acceptors)
	if err != nil {
		return nil, err
	}
	var nonce protocol.Nonce
	cryptorand.Read(nonce[:]) // never fails
	core := client.New(client.Config{Nonce: nonce, Seed: rand.Uint64(), SubmitBytes: sizes.Submit, Window: o.Window})
	self := protocol.Sender{Peer: o.Self}
	in := messages.NewInbox(o.Transport, o.Cluster, o.Self)
	in.Network = o.Network
	in.Log = o.Log
	return &clientRunner{
		Options: o, began: time.Now(), core: core, source: newSource(o.Next, o.Pause, o.Transport.Wake),
		in:         in,
		out:        messages.Outbox{Transport: o.Transport, Cluster: o.Cluster, Self: self, Log: o.Log},
		diagnoseAt: protocol.Time(diagnoseEvery), acks: newAckTimer(),
	}, nil
}

func (r *clientRunner) now() protocol.Time { return protocol.Time(time.Since(r.began)) }

func (r *clientRunner) loop(ctx context.Context) error {
	defer context.AfterFunc(ctx, r.Transport.Wake)()
	for ctx.Err() == nil {
		if at, ok := r.deadline(); ok {
			r.Transport.WakeAt(r.began.Add(time.Duration(at)))
		}
		envelopes, err := r.in.Receive()
		if err != nil {
			return err
		}
		now := r.now()
		for _, l := range envelopes {
			r.core.Step(now, l.From, l.Msg, &r.sends)
			if h, ok := l.Msg.(*protocol.Heartbeat); ok && h.Full {
				r.warnOfFullDisks()
			}
		}
		if done, err := r.turn(); done || err != nil {
			return err
		}
	}
	return errors.New("interrupted")
}

// deadline returns when the next turn is needed, if ever.
func (r *clientRunner) deadline() (protocol.Time, bool) {
	at, ok := r.core.Deadline()
	if end := protocol.Time(r.SubmitFor); end > 0 && r.end == nil && (!ok || end < at) {
		return end, true
	}
	return at, ok
}

// turn offers as many payloads as the window allows, and
// sends. It returns done when everything is acknowledged.
func (r *clientRunner) turn() (done bool, err error) {
	now := r.now()
	if at, ok := r.core.Deadline(); ok && at <= now {
		r.core.Tick(now, &r.sends)
	}
	if r.SubmitFor > 0 && now.Sub(0) >= r.SubmitFor {
		r.waiting = 0
		r.end = cmp.Or(r.end, io.EOF)
	}
	if err := r.offer(); err != nil {
		return false, err
	}
	r.core.Flush(now, &r.sends)
	r.reportProgress() // first, so that the latency of a value does not include sending the next ones
	r.reportSent()
	r.out.Send(r.sends.Now)
	r.sends.Now = r.sends.Now[:0]
	if err := r.core.Err(); err != nil {
		return false, err
	}
	r.diagnose(now)
	r.acks.observe(now, r.sent, uint64(r.core.Acked()))
	if r.Probe.Wanted() {
		r.Probe.Report(r.figures(now))
	}
	if r.end != nil && r.waiting == 0 && r.core.Outstanding() == 0 {
		if !errors.Is(r.end, io.EOF) {
			return false, r.end
		}
		return true, nil
	}
	return false, nil
}

// offer passes payloads to the core until its window is full.
func (r *clientRunner) offer() error {
	for {
		if r.waiting == 0 && r.end == nil {
			spare := r.spare
			r.block, r.waiting, r.end = r.source.take(spare)
			r.spare = r.block[:0]
		}
		if r.waiting == 0 {
			return nil
		}
		payload, rest, err := protocol.NextPayload(r.block)
		if err != nil {
			return fmt.Errorf("value %d: %w: more than %d bytes", r.offered+1, client.ErrTooLong, protocol.MaxPayload)
		}
		if err := r.core.Fits(len(payload)); err != nil {
			return fmt.Errorf("value %d: %w", r.offered+1, err)
		}
		if !r.core.Offer(payload) {
			return nil
		}
		r.block, r.waiting, r.offered = rest, r.waiting-1, r.offered+1
	}
}

// reportSent reports the payloads that the last Flush has released for their first transmission.
func (r *clientRunner) reportSent() {
	// The core holds all payloads back while it opens or renews its session, and none otherwise.
	if !r.core.Ready() || r.sent == r.offered {
		return
	}
	r.sent = r.offered
	if r.Sent != nil {
		r.Sent(r.sent)
	}
}

const progressEvery = 200 * time.Millisecond

// reportProgress reports acknowledgements at once, and progress every progressEvery.
func (r *clientRunner) reportProgress() {
	if acked := uint64(r.core.Acked()); r.Acked != nil && acked > r.reportedAcks {
		r.reportedAcks = acked
		r.Acked(acked)
	}
	if r.Progress == nil || time.Since(r.progress) < progressEvery {
		return
	}
	r.progress = time.Now()
	r.Progress(r.report())
}

// Datagrams between these sizes travel in jumbo frames. Larger ones are those of a loopback interface.
const (
	ethernetDatagram = 1472
	jumboDatagram    = 16 << 10
)

// diagnoseEvery is the interval between two checks for missing answers.
const diagnoseEvery = 5 * time.Second

// diagnose warns, once for each value, if that value waits for a whole interval. Silence is
// no sign of a network fault here: a cluster without a majority sends nothing to its clients.
func (r *clientRunner) diagnose(now protocol.Time) {
	if r.overdue != 0 && uint64(r.core.Acked()) >= r.overdue {
		r.overdue = 0
		r.overdueForSpace = false
		r.Log.Info("acknowledgements have resumed")
	}
	if now < r.diagnoseAt {
		return
	}
	r.diagnoseAt = now.Add(diagnoseEvery)
	r.in.DiagnoseDrops(r.Log)
	oldest := uint64(r.core.Acked()) + 1
	if oldest <= r.offeredAtDiagnosis && r.overdue == 0 {
		r.overdue = oldest
		remedy := r.in.SilenceRemedy()
		if size := r.Transport.MaxDatagram(); size > ethernetDatagram && size < jumboDatagram {
			remedy += fmt.Sprintf("; if all answer, the MTU is a likely cause: every host and switch must carry datagrams of %d bytes", size)
		}
		r.Log.Warn("no acknowledgement: the cluster may lack a leader or a majority; still trying", r.in.WithNetwork("value", oldest, "remedy", remedy)...)
	}
	r.offeredAtDiagnosis = r.offered
}

// warnOfFullDisks reports, once, why values wait. The warning of diagnose would name a wrong cause, so this one replaces it.
func (r *clientRunner) warnOfFullDisks() {
	if r.overdueForSpace || r.core.Outstanding() == 0 {
		return
	}
	r.overdue = r.offered // the earlier values may be in flight, and are still decided
	r.overdueForSpace = true
	r.Log.Warn("no majority of the acceptors runs and has disk space; waiting",
		"remedy", space.Remedy+"; paxos status --config FILE shows which acceptors answer")
}

func (r *clientRunner) report() Report {
	return Report{Submitted: r.offered, Acked: uint64(r.core.Acked()), Elapsed: time.Since(r.began)}
}

// Options configure a client process.
type Options struct {
	Self      protocol.Peer
	Cluster   protocol.ClusterID
	Acceptors int // their number determines the size of messages
	Transport transport.Transport
	Log       hclog.Logger
	// Network is like node.Options.Network.
	Network func() string
	// Next returns the next payload, which need only stay valid until
	// the next call, and io.EOF after the last one. It may block.
	Next func() ([]byte, error)
	// Pause is the time to wait between two payloads.
	Pause time.Duration
	// SubmitFor, if positive, ends the payloads so long after the start, as if
	// Next had returned io.EOF. Payloads that were only read ahead are dropped.
	SubmitFor time.Duration
	// Window limits the unacknowledged commands; 0 means protocol.SessionWindow.
	Window int
	// Progress, if not nil, is called periodically from one goroutine.
	Progress func(Report)
	// Sent, if not nil, is called from the same goroutine just before payloads are
	// transmitted for the first time. total is their number, with all earlier ones.
	Sent func(total uint64)
	// Acked, if not nil, is called from the same goroutine as soon as payloads
	// are acknowledged. total is their number; they are always the first ones.
	Acked func(total uint64)
	// Probe, if not nil, gives access to the figures of the running process.
	Probe *meter.Probe
}

// Report is the progress of a client.
type Report struct {
	Submitted uint64
	Acked     uint64
	Elapsed   time.Duration // since the client's start
}

// figures returns the figures that only the event loop can read.
func (r *clientRunner) figures(now protocol.Time) meter.Figures {
	return meter.Figures{
		Status: meter.Status{Cluster: r.Cluster, Self: meter.Member{ID: r.Self.ID}, Uptime: now.Sub(0), Drops: r.in.Drops()},
		Role:   protocol.RoleClient,
		Client: &meter.ClientFigures{
			Submitted: r.offered, Acked: uint64(r.core.Acked()), Repeated: r.core.Repeated(),
			Outstanding: r.core.Outstanding(), Session: r.core.Ready(), RTO: r.core.RTO(),
		},
	}
}

// addLive adds the figures that any goroutine can read.
func (r *clientRunner) addLive(f *meter.Figures) {
	f.DroppedLogLines = logger.Dropped(r.Log)
	f.Network, f.Histograms.Acks = r.Transport.Stats(), r.acks.took.Counts()
}

// ackTimer measures the time from a value's first transmission to its acknowledgement.
// It measures one value at a time, so that it costs next to nothing.
type ackTimer struct {
	took  *stats.FixedHistogram // nanoseconds
	value uint64                // number of the value being measured, from 1; 0: none
	began protocol.Time
}

func newAckTimer() ackTimer {
	return ackTimer{took: meter.Latencies()}
}

// observe is called in each turn with the numbers of values sent and acknowledged so far.
func (t *ackTimer) observe(now protocol.Time, sent, acked uint64) {
	if t.value != 0 && acked >= t.value {
		t.took.Add(uint64(max(now.Sub(t.began), 0)))
		t.value = 0
	}
	if t.value == 0 && sent > acked {
		t.value = sent
		t.began = now
	}
}
