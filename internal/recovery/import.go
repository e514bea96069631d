package recovery

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/internal/base/rtt"
	"paxos/internal/sys/input"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/server/value"
)

// Target is the list that values are imported into; listclient.Client implements it.
type Target interface {
	// Founding returns the founding of the cluster, or 0 until an answer has reported it.
	Founding() protocol.FoundingID
	OpenSession(ctx context.Context, nonce [16]byte) (listclient.Session, error)
	AppendIn(ctx context.Context, session, first uint64, values []value.Value) ([]uint64, error)
}

// Import appends the values of a file or pipe, one per line, each exactly once, no matter how often
// it is restarted with the same journal and the same input, which may have grown.
type Import struct {
	Target  Target
	In      io.Reader
	Format  ImportFormat
	Journal *Journal
	// MaxValue is the maximum length of a value as JSON text, in bytes; 0: protocol.MaxPayload.
	MaxValue int
	// Lenient keeps a line that cannot be a value as text, even a comment. A byte that is not valid UTF-8
	// becomes four characters, such as \xfc. A line that is too long becomes several values.
	// Without Lenient, a NUL in the first line is an error, too.
	Lenient bool
	// Changed, if not nil, is called with the number of each such line when it
	// is read, unless the journal records its first value as appended.
	Changed func(line uint64)
	// Progress, if not nil, is called from time to time with the number of appended
	// values. The calls do not overlap, but may come from another goroutine.
	Progress func(done uint64)
	// Follow treats In as a pipe: its lines are sent as they arrive, and so are the whole lines
	// before an error. One read of In may still be waiting after Run has failed.
	Follow bool
	// Growing, with Follow, waits for more at the end of a regular file, until the context ends or the file shrinks.
	Growing bool
	// Grace is how long Run may outlast its context with Follow, to append the whole lines that have arrived.
	Grace time.Duration

	pipe    *input.Pipe    // nil without Follow
	growing *input.Growing // nil unless the pipe reads a growing file
	lines   *valueLines
	unsent  valueGroup

	sending *errgroup.Group // at most one goroutine, which owns Journal and the fields below
	saved   time.Time
	uplink  *rtt.Uplink
}

const (
	importBatch      = 1024      // values in a request
	importBatchBytes = 512 << 10 // bytes of their texts
	requestsPerSave  = 64        // full requests in a group; two groups are in memory
	saveEvery        = time.Second
)

// valueGroup holds the values that one write of the journal records.
type valueGroup struct {
	values    []value.Value
	bytes     int
	sum       uint32 // of all lines up to the last value
	firstSum  uint32 // see Journal.SumFirst
	earlySums string // see Journal.Sums
}

func (g *valueGroup) add(v value.Value) {
	g.values = append(g.values, v)
	g.bytes += len(v.String()) + 1
}

func (g *valueGroup) full() bool {
	return len(g.values) >= requestsPerSave*importBatch || g.bytes >= requestsPerSave*importBatchBytes
}

// Run appends the values that the journal does not record as appended. It saves the
// journal at the end, even after an error.
func (m *Import) Run(ctx context.Context) (err error) {
	m.begin(ctx)
	if m.Follow {
		var cancel func()
		ctx, cancel = withGrace(ctx, m.Grace)
		defer cancel()
	}
	unconfirmed, err := m.resume(ctx)
	if err != nil {
		return err
	}
	if err := m.checkTarget(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.Journal.Save()) }()
	if err := m.appendAll(ctx, unconfirmed); err != nil {
		return err
	}
	if err := m.appendRest(ctx); err != nil {
		return err
	}
	m.lines.reportUnfinished()
	m.Journal.Complete = true
	return nil
}

// begin resets the state of a run. A pipe is read until ctx ends.
func (m *Import) begin(ctx context.Context) {
	in := m.In
	m.pipe = nil
	m.growing = nil
	if file := input.Regular(in); file != nil && m.Follow && m.Growing {
		// The file had the journal's lines before the journal did, so there is no point in waiting for these.
		m.growing = input.NewGrowing(file, errTooShort)
		in = m.growing
	}
	if m.Follow {
		m.pipe = input.NewPipe(ctx, in)
		in = m.pipe
	}
	m.lines = newValueLines(input.Text(in), m.Format)
	if m.Lenient {
		m.lines.leniency = &leniency{strict: m.strictValues(), reported: m.Journal.Done, report: m.Changed}
	}
	m.lines.setLimit(cmp.Or(m.MaxValue, protocol.MaxPayload))
	m.lines.recorded = max(m.Journal.Done, m.Journal.Ahead)
	m.lines.watcher, _ = m.In.(input.Watched)
	m.unsent = valueGroup{}
	m.sending = new(errgroup.Group)
	m.saved = time.Now()
	m.uplink = rtt.NewUplink(rtt.DefaultTimeout)
}

// withGrace returns a context that ends some time after its parent.
func withGrace(parent context.Context, grace time.Duration) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() {
		time.AfterFunc(grace, func() { cancel(parent.Err()) })
	})
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// appendRest appends the values that no earlier run has sent, up to the end of the input or its first error.
func (m *Import) appendRest(ctx context.Context) error {
	if m.growing != nil {
		m.growing.Wait()
	}
	if m.Follow {
		m.pipe.Flush = func() error {
			if m.lines.undecided { // a later line shows whether these are comments
				return nil
			}
			return m.flush(ctx)
		}
	}
	v, end := m.lines.next()
	for ; end == nil; v, end = m.lines.next() {
		if m.unsent.add(v); !m.unsent.full() {
			continue
		}
		if err := m.flush(ctx); err != nil {
			return err
		}
	}
	if err := m.sending.Wait(); err != nil {
		return err
	}
	// An early error suggests a wrong format, so nothing of a file is sent. The
	// lines of a pipe may never come again; they are sent unless they may all be comments.
	formatInDoubt := !m.Follow || m.lines.undecided || errors.Is(end, errCommentOrText)
	if end == io.EOF {
		end = nil
	} else if formatInDoubt && m.Journal.Ahead == 0 {
		return end
	}
	return cmp.Or(m.flush(ctx), m.sending.Wait(), end)
}

// flush starts to append the values that were read, after those before them.
func (m *Import) flush(ctx context.Context) error {
	if err := m.sending.Wait(); err != nil {
		return err
	}
	m.lines.reportUnwrapping()
	g := m.unsent
	g.sum = m.lines.sum
	g.firstSum = m.lines.firstSum
	g.earlySums = m.lines.earlySums
	m.unsent = valueGroup{}
	if len(g.values) > 0 {
		m.sending.Go(func() error { return m.appendNew(ctx, g) })
	}
	if input.IsRegular(m.In) && m.growing == nil {
		return nil // a file is read during the appends
	}
	return m.sending.Wait() // a pipe may stay silent, and would hold up the error
}
