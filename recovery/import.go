package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/internal/base/founded"
	"paxos/internal/base/uplink"
	"paxos/internal/sys/input"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/server/value"
)

// Target is the list that values are imported into; listclient.Client implements it.
type Target interface {
	OpenSession(ctx context.Context, nonce [16]byte) (listclient.Session, error)
	AppendIn(ctx context.Context, session, first uint64, values []value.Value) ([]uint64, error)
}

// Import appends the values of a file or pipe, one per line, each exactly once, no matter how often
// it is restarted with the same journal and the same input, which may have grown.
type Import struct {
	Target Target
	// In counts as a pipe unless it is a regular file. The lines of a pipe are sent
	// as they arrive, and one read of it may still be waiting after Run has failed.
	In      io.Reader
	Format  ImportFormat
	Journal *Journal
	// MaxValue is the maximum length of a value as JSON text, in bytes; 0: protocol.MaxPayload.
	MaxValue int
	// Progress, if not nil, is called from time to time with the number of appended
	// values. The calls do not overlap, but may come from another goroutine.
	Progress func(done uint64)
	// Grace is how long Run may outlast its context, to append the whole lines that a pipe has delivered.
	Grace time.Duration

	pipe   *input.Pipe // nil: In is a regular file
	lines  *valueLines
	unsent requestGroup

	sending *errgroup.Group // at most one goroutine, which owns Journal and the fields below
	saved   time.Time
	uplink  *uplink.Gauge
}

const saveEvery = time.Second

// Run appends the values that the journal does not record as appended. It saves the
// journal at the end, even after an error.
func (m *Import) Run(ctx context.Context) (err error) {
	m.begin(ctx)
	if m.pipe != nil {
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
	if !input.IsRegular(in) {
		m.pipe = input.NewPipe(ctx, in)
		in = m.pipe
	}
	m.lines = newValueLines(in, m.Format)
	m.lines.setLimit(cmp.Or(m.MaxValue, protocol.MaxPayload))
	m.lines.watcher, _ = m.In.(input.Watched)
	m.unsent = requestGroup{}
	m.sending = new(errgroup.Group)
	m.saved = time.Now()
	m.uplink = uplink.New(uplink.DefaultTimeout)
}

// withGrace returns a context that ends some time after its parent.
func withGrace(parent context.Context, grace time.Duration) (context.Context, func()) {
	if grace <= 0 {
		return parent, func() {}
	}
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
	if m.pipe != nil {
		m.pipe.Flush = func() error {
			if m.lines.undecided { // a later line shows whether these are comments
				return nil
			}
			return m.flush(ctx)
		}
	}
	v, end := m.lines.next()
	for ; end == nil; v, end = m.lines.next() {
		if m.unsent.add(v, m.lines.sum); !m.unsent.full() {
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
	// lines of a pipe may never come again; they are sent unless they are all comments.
	wrongFormat := m.pipe == nil && end != io.EOF || errors.Is(end, errCommentOrText)
	if wrongFormat && m.Journal.Ahead == 0 {
		return end
	}
	if end == io.EOF {
		end = nil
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
	g.firstSum = m.lines.firstSum
	m.unsent = requestGroup{}
	if g.values > 0 {
		m.sending.Go(func() error { return m.appendNew(ctx, g) })
	}
	if m.pipe == nil {
		return nil // a file is read during the appends
	}
	return m.sending.Wait() // a pipe may stay silent, and would hold up the error
}

// appendNew appends values that follow the appended ones, and were never sent.
func (m *Import) appendNew(ctx context.Context, g requestGroup) error {
	// Days may have passed since the last values. Once these are
	// recorded they are in doubt, and it is too late to replace the session.
	if err := m.renew(ctx); err != nil {
		return err
	}
	m.Journal.recordAhead(g)
	if err := m.save(); err != nil {
		return err
	}
	return m.appendAll(ctx, g)
}

// appendAll appends values that the journal has recorded.
func (m *Import) appendAll(ctx context.Context, g requestGroup) error {
	for _, r := range g.requests {
		if err := m.append(ctx, r); err != nil {
			return err
		}
	}
	if m.pipe == nil {
		return nil
	}
	return m.save() // an import that is killed while its pipe is quiet must leave nothing in doubt
}

func (m *Import) save() error {
	m.saved = time.Now()
	return m.Journal.Save()
}

// checkTarget returns an error for the wrong cluster, before anything is sent or awaited.
func (m *Import) checkTarget(ctx context.Context) error {
	// A new client learns its founding from an answer.
	mustAsk := m.Journal.Founding != "" && founded.Of(m.Target) == 0
	if m.Journal.Session != 0 && !mustAsk {
		return m.Journal.bind(founded.Of(m.Target))
	}
	_, err := m.open(ctx, m.Journal.Nonce)
	return err
}

// renew keeps the journal's session from expiring, or replaces it if it has expired. Nothing may be in doubt.
func (m *Import) renew(ctx context.Context) error {
	j := m.Journal
	session, err := m.open(ctx, j.Nonce)
	if err != nil {
		return err
	}
	if j.Session == 0 || j.Session == session {
		j.Session = session
		return nil
	}
	// Only a new nonce is sure to give an unused session: an upgrade can give the old one a second id.
	nonce := newNonce()
	if session, err = m.open(ctx, nonce); err != nil {
		return err
	}
	j.Format = offsetFormat
	j.Nonce = nonce
	j.Session = session
	j.Offset = j.Done
	return nil
}

// open returns the session of a nonce, which the list opens if it does not have it.
func (m *Import) open(ctx context.Context, hexNonce string) (session uint64, err error) {
	nonce, err := parseNonce(hexNonce)
	if err != nil {
		return 0, err
	}
	began := time.Now()
	s, err := m.Target.OpenSession(ctx, nonce)
	if err != nil {
		return 0, fmt.Errorf("open a session: %w", err)
	}
	m.uplink.Answered(0, time.Since(began))
	return s.ID, m.Journal.bind(founded.Of(m.Target))
}

func (m *Import) append(ctx context.Context, r request) error {
	j := m.Journal
	// The journal advances by whole requests, whose sums are known. After an error, the next run repeats the parts.
	at := importPlace{done: j.Done, last: j.Last}
	for rest := r.values; len(rest) > 0; {
		n, bytes := m.nextPart(rest)
		began := time.Now()
		if err := m.appendPart(ctx, &at, rest[:n]); err != nil {
			return err
		}
		m.uplink.Answered(bytes, time.Since(began))
		rest = rest[n:]
		if m.Progress != nil {
			m.Progress(at.done)
		}
	}
	j.Done = at.done
	j.Last = at.last
	j.Sum = r.sum
	if time.Since(m.saved) < saveEvery {
		return nil
	}
	return m.save()
}

// importPlace has the number of appended values, and the last known index.
type importPlace struct{ done, last uint64 }

// nextPart returns how many of the values suit the link, at least one, and their size.
func (m *Import) nextPart(values []value.Value) (n, bytes int) {
	for _, v := range values {
		size := len(v.String()) + 1
		if n > 0 && bytes+size > m.uplink.Bytes() {
			break
		}
		n++
		bytes += size
	}
	return n, bytes
}

// appendPart appends the values that follow at, and advances it.
func (m *Import) appendPart(ctx context.Context, at *importPlace, batch []value.Value) error {
	places, err := m.Target.AppendIn(ctx, m.Journal.Session, at.done+1-m.Journal.Offset, batch)
	switch {
	case errors.Is(err, listclient.ErrForgotten), errors.Is(err, listclient.ErrTrimmed): // an earlier run appended them
	case errors.Is(err, listclient.ErrExpired):
		return fmt.Errorf("session of this import expired after too many other sessions were used: "+
			"%d values were appended, with the last known one at index %d; the outcome of the next values is unknown. "+
			"Check the list after that index, and import the remaining values with a new journal: %w", at.done, at.last, err)
	case err != nil:
		return fmt.Errorf("append values %d to %d: %w; run the command again to continue", at.done+1, at.done+uint64(len(batch)), err)
	default:
		at.last = places[len(places)-1]
	}
	at.done += uint64(len(batch))
	return nil
}
