package recovery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/internal/base/crc"
	"paxos/internal/sys/input"
	"paxos/internal/sys/terminal"
	"paxos/server/listclient"
	"paxos/server/value"
)

// appendNew appends values that follow the appended ones, and were never sent.
func (m *Import) appendNew(ctx context.Context, g valueGroup) error {
	// Otherwise a power cut could leave the journal with lines that the file has lost.
	if err := input.Sync(m.In); err != nil {
		return fmt.Errorf("make the lines durable before the journal records them: %w", err)
	}
	// Days may have passed since the last values. Once these are
	// recorded they are in doubt, and it is too late to replace the session.
	if err := m.renew(ctx); err != nil {
		return err
	}
	m.Journal.recordAhead(g)
	if err := m.save(); err != nil {
		return err
	}
	err := m.appendAll(ctx, g.values)
	if errors.Is(err, listclient.ErrNotDone) && (errors.Is(err, listclient.ErrTooLarge) || errors.Is(err, listclient.ErrNoSpace)) {
		// No earlier run has sent the rest, so it is not in doubt: the user may edit it, or return after days.
		m.Journal.Ahead = m.Journal.Done
		m.Journal.SumAhead = m.Journal.Sum
	}
	return err
}

// appendAll appends values that the journal has recorded.
func (m *Import) appendAll(ctx context.Context, values []value.Value) error {
	for len(values) > 0 {
		n, bytes := m.nextPart(values)
		began := time.Now()
		if err := m.appendPart(ctx, values[:n]); err != nil {
			return err
		}
		m.uplink.Answered(bytes, time.Since(began))
		values = values[n:]
		if m.Progress != nil {
			m.Progress(m.Journal.Done)
		}
		if time.Since(m.saved) >= saveEvery {
			if err := m.save(); err != nil {
				return err
			}
		}
	}
	if !m.Follow {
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
	mustAsk := m.Journal.Founding != "" && m.Target.Founding() == 0
	if m.Journal.Session != 0 && !mustAsk {
		return m.Journal.bind(m.Target.Founding())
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
	return s.ID, m.Journal.bind(m.Target.Founding())
}

// nextPart returns how many of the values suit the link, at least one, and their size.
func (m *Import) nextPart(values []value.Value) (n, bytes int) {
	limit := min(m.uplink.Bytes(), importBatchBytes)
	for _, v := range values[:min(len(values), importBatch)] {
		size := len(v.String()) + 1
		if n > 0 && bytes+size > limit {
			break
		}
		n++
		bytes += size
	}
	return n, bytes
}

// appendPart appends the values that follow the appended ones, and advances the journal.
func (m *Import) appendPart(ctx context.Context, batch []value.Value) error {
	j := m.Journal
	end := j.Done + uint64(len(batch))
	places, err := m.Target.AppendIn(ctx, j.Session, j.Done+1-j.Offset, batch)
	switch {
	case errors.Is(err, listclient.ErrForgotten), errors.Is(err, listclient.ErrTrimmed): // an earlier run appended them
	case errors.Is(err, listclient.ErrExpired):
		return fmt.Errorf("session of this import expired after too many other sessions were used: "+
			"%s appended, with the last known one at index %d; the outcome of the next values is unknown (%w). "+
			"To continue, %s", terminal.Count(j.Done, "value was", "values were"), j.Last, err, importTheRest)
	case err != nil:
		return fmt.Errorf("append values %d to %d: %w; run the command again to continue", j.Done+1, end, err)
	default:
		j.Last = places[len(places)-1]
	}
	j.Done = end
	var text []byte
	for _, v := range batch {
		text = appendLine(text[:0], v)
		j.Sum = crc.Extend(j.Sum, text)
	}
	return nil
}
