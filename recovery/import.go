package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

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

// Import appends the values of a file, one per line, each exactly once, no matter how often
// it is restarted with the same journal.
type Import struct {
	Target  Target
	In      io.Reader
	Format  ImportFormat
	Journal *Journal
	// MaxValue is the maximum length of a value as JSON text, in bytes; 0: protocol.MaxPayload.
	MaxValue int
	// Progress, if not nil, is called from time to time with the number of appended values.
	Progress func(done uint64)

	lines  *valueLines
	saved  time.Time
	uplink *uplink.Gauge
}

const (
	importBatch      = 1024      // values in a request
	importBatchBytes = 512 << 10 // bytes of their texts
	requestsPerSave  = 64        // requests per write of the journal; twice as many are in memory
	saveEvery        = time.Second
)

// request holds the values of one call to the list, or of several on a slow link.
type request struct {
	values []value.Value
	sum    uint32 // of all lines up to the last value
}

// Run appends the values that the journal does not record as appended. It saves the
// journal at the end, even after an error.
func (m *Import) Run(ctx context.Context) (err error) {
	m.lines, m.saved = newValueLines(m.In, m.Format), time.Now()
	m.uplink = uplink.New(uplink.DefaultTimeout)
	m.lines.setLimit(cmp.Or(m.MaxValue, protocol.MaxPayload))
	if err := m.skip(); err != nil {
		return err
	}
	pending, err := m.readUnconfirmed()
	if err != nil {
		return err
	}
	var end error
	if m.Journal.Ahead == 0 {
		// Nothing was sent yet. Read first, so that nothing is sent if the file has another format.
		if pending, end = m.read(math.MaxUint64, requestsPerSave); end != nil && end != io.EOF {
			return end
		}
	}
	if err := m.open(ctx); err != nil {
		return err
	}
	if err := m.Journal.bind(founded.Of(m.Target)); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.Journal.Save()) }()
	if m.Journal.Ahead == 0 {
		if err := m.recordAhead(pending); err != nil {
			return err
		}
	}
	return m.appendRest(ctx, pending, end)
}

// appendRest appends requests that the journal has recorded, and then the
// rest of the file. end is the error that has followed them in the file, if any.
func (m *Import) appendRest(ctx context.Context, pending []request, end error) error {
	m.lines.reportUnwrapping()
	for end == nil {
		var next []request
		readNext := sync.OnceFunc(func() { next, end = m.read(math.MaxUint64, requestsPerSave) })
		var reading sync.WaitGroup
		// Only a file is read during the appends. A pipe may stay silent, and would hold up an error or a signal.
		if input.IsRegular(m.In) {
			reading.Go(readNext)
		}
		err := m.appendAll(ctx, pending)
		reading.Wait() // also after an error, because the caller may use In again
		if err != nil {
			return err
		}
		readNext()
		m.lines.reportUnwrapping()
		pending = next
		if err := m.recordAhead(pending); err != nil {
			return err
		}
	}
	if err := m.appendAll(ctx, pending); err != nil {
		return err
	}
	if end != io.EOF {
		return end
	}
	m.Journal.Complete = true
	return nil
}

func (m *Import) appendAll(ctx context.Context, pending []request) error {
	for _, r := range pending {
		if err := m.append(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// readUnconfirmed reads the values that an earlier run may have sent without learning the outcome. Their
// numbers are used, so the values must be the same.
func (m *Import) readUnconfirmed() ([]request, error) {
	j := m.Journal
	if j.Ahead <= j.Done {
		return nil, nil
	}
	pending, err := m.read(j.Ahead-j.Done, math.MaxInt)
	if err != nil {
		return nil, fmt.Errorf("continue with values %d to %d, which may have been sent before: %w", j.Done+1, j.Ahead, fileTooShort(err))
	}
	if m.lines.sum != j.SumAhead {
		return nil, fmt.Errorf("values %d to %d differ from those that may have been sent before; use the original file", j.Done+1, j.Ahead)
	}
	return pending, nil
}

// recordAhead records requests in the journal durably before any of them is sent. The list knows the
// numbers of the values in a session, but not what the values were.
func (m *Import) recordAhead(pending []request) error {
	if len(pending) == 0 {
		return nil
	}
	j := m.Journal
	j.Ahead, j.SumAhead = j.Done, pending[len(pending)-1].sum
	for _, r := range pending {
		j.Ahead += uint64(len(r.values))
	}
	m.saved = time.Now()
	return j.Save()
}

// read reads up to the given number of values or requests, whichever limit is reached first.
func (m *Import) read(values uint64, requests int) (pending []request, err error) {
	for err == nil && values > 0 && len(pending) < requests {
		var batch []value.Value
		if batch, err = m.lines.batch(int(min(values, importBatch))); len(batch) > 0 {
			pending = append(pending, request{batch, m.lines.sum})
			values -= uint64(len(batch))
			requests -= len(batch[0].String()) / importBatchBytes // a large value takes the memory of several
		}
	}
	return pending, err
}

// skip skips the appended values, and verifies that they are from the same file.
func (m *Import) skip() error {
	for range m.Journal.Done {
		if _, err := m.lines.next(); err != nil {
			return fmt.Errorf("continue after the %d appended values: %w", m.Journal.Done, fileTooShort(err))
		}
	}
	if m.lines.sum != m.Journal.Sum {
		return fmt.Errorf("the first %d values differ from those that were appended before; use the original file", m.Journal.Done)
	}
	return nil
}

func fileTooShort(err error) error {
	if err == io.EOF {
		return errors.New("the file is too short; use the original file")
	}
	return err
}

// open opens the session unless the journal has one. A session that the list has forgotten must not
// be opened again, because the values sent in it may have been appended.
func (m *Import) open(ctx context.Context) error {
	// A new client learns its founding from an answer, and opening the session again does no harm.
	mustAsk := m.Journal.Founding != "" && founded.Of(m.Target) == 0
	if m.Journal.Session != 0 && !mustAsk {
		return nil
	}
	nonce, err := m.Journal.nonce()
	if err != nil {
		return err
	}
	began := time.Now()
	s, err := m.Target.OpenSession(ctx, nonce)
	if err != nil {
		return fmt.Errorf("open a session: %w", err)
	}
	m.uplink.Answered(0, time.Since(began))
	m.Journal.Session = cmp.Or(m.Journal.Session, s.ID) // an expired session must stay, so that no value is appended twice
	return m.Journal.Save()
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
	m.saved = time.Now()
	return j.Save()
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
	places, err := m.Target.AppendIn(ctx, m.Journal.Session, at.done+1, batch)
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
