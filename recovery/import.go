package recovery

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"time"

	"paxos/internal/input"
	"paxos/internal/large"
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

	lines *valueLines
	saved time.Time
}

const (
	importBatch      = 1024      // values in a request
	importBatchBytes = 512 << 10 // bytes of their texts
	requestsPerSave  = 64        // requests per write of the journal, held in memory
	saveEvery        = time.Second
)

// request holds the values of one call to the list.
type request struct {
	values []value.Value
	sum    uint32 // of all lines up to the last value
}

// Run appends the values that the journal does not record as appended. It saves the
// journal at the end, even after an error.
func (m *Import) Run(ctx context.Context) (err error) {
	m.lines, m.saved = newValueLines(m.In, m.Format), time.Now()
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
	defer func() { err = errors.Join(err, m.Journal.Save()) }()
	if m.Journal.Ahead == 0 {
		if err := m.recordAhead(pending); err != nil {
			return err
		}
	}
	for {
		for _, r := range pending {
			if err := m.append(ctx, r); err != nil {
				return err
			}
		}
		switch {
		case end == io.EOF:
			m.Journal.Complete = true
			return nil
		case end != nil:
			return end
		}
		pending, end = m.read(math.MaxUint64, requestsPerSave)
		if err := m.recordAhead(pending); err != nil {
			return err
		}
	}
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
	if m.Journal.Session != 0 {
		return nil
	}
	nonce, err := m.Journal.nonce()
	if err != nil {
		return err
	}
	s, err := m.Target.OpenSession(ctx, nonce)
	if err != nil {
		return fmt.Errorf("open a session: %w", err)
	}
	m.Journal.Session = s.ID
	return m.Journal.Save()
}

func (m *Import) append(ctx context.Context, r request) error {
	j, batch := m.Journal, r.values
	places, err := m.Target.AppendIn(ctx, j.Session, j.Done+1, batch)
	switch {
	case errors.Is(err, listclient.ErrForgotten): // an earlier run appended them
	case errors.Is(err, listclient.ErrExpired):
		return fmt.Errorf("session of this import expired after too many other sessions were used: "+
			"%d values were appended, with the last known one at index %d; the outcome of the next values is unknown. "+
			"Check the list after that index, and import the remaining values with a new journal: %w", j.Done, j.Last, err)
	case err != nil:
		return fmt.Errorf("append values %d to %d: %w; run the command again to continue", j.Done+1, j.Done+uint64(len(batch)), err)
	default:
		j.Last = places[len(places)-1]
	}
	j.Done += uint64(len(batch))
	j.Sum = r.sum
	if m.Progress != nil {
		m.Progress(j.Done)
	}
	if time.Since(m.saved) < saveEvery {
		return nil
	}
	m.saved = time.Now()
	return j.Save()
}

// ImportFormat is the format of a file to import.
type ImportFormat int

const (
	// JSONLines is one JSON value per line: an integer, a string, or an object with a field
	// "value", as `paxos list --json` and `paxos export --indexes` print them.
	JSONLines ImportFormat = iota
	// PlainText is one string per line, which may be empty. Empty lines at
	// the end of the file are ignored.
	PlainText
	// AnyFormat is JSONLines if the first line that is not empty is JSON, or begins with a
	// quotation mark, a brace or a bracket. Otherwise it is PlainText.
	AnyFormat
)

// valueLines reads values, one per line.
type valueLines struct {
	in     *bufio.Scanner
	format ImportFormat
	limit  int // of a value, in bytes
	line   uint64
	sum    uint32 // of the canonical texts so far, one per line

	// Lines that were read but not returned yet: empty is the number of empty lines, and after is
	// the line that follows them, unless the file ends there.
	empty uint64
	after []byte

	// held is a value that did not fit into the last batch.
	held    *value.Value
	heldSum uint32

	guessed bool // the format was AnyFormat
}

// maxLine returns the maximum length of a line in bytes: a value with every byte
// escaped, and the object around it.
func maxLine(value int) int { return 6*value + 1<<10 }

func newValueLines(in io.Reader, format ImportFormat) *valueLines {
	l := &valueLines{in: bufio.NewScanner(input.Text(in)), format: format, guessed: format == AnyFormat}
	l.setLimit(large.MaxCommand)
	return l
}

// setLimit sets the maximum length of a value, before the first one is read.
func (l *valueLines) setLimit(bytes int) {
	l.limit = bytes
	l.in.Buffer(make([]byte, 64<<10), maxLine(bytes))
}

// raiseLimit is the remedy for a value that is too long.
const raiseLimit = "--max-value, here and at the servers, allows up to 8 MiB"

// scan returns the next line, or io.EOF after the last line that is not empty.
func (l *valueLines) scan() ([]byte, error) {
	l.line++
	if l.empty > 0 {
		l.empty--
		return nil, nil
	}
	if line := l.after; line != nil {
		l.after = nil
		return line, nil
	}
	empty := uint64(0)
	for ; l.in.Scan(); empty++ {
		line := l.in.Bytes()
		if len(line) == 0 || l.format == JSONLines && len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		if empty == 0 {
			return line, nil
		}
		l.empty, l.after = empty-1, bytes.Clone(line)
		return nil, nil
	}
	err, wrong := l.in.Err(), (*input.EncodingError)(nil)
	switch {
	case errors.As(err, &wrong):
		return nil, err
	case errors.Is(err, bufio.ErrTooLong):
		return nil, fmt.Errorf("line %d is longer than %d bytes; %s", l.line+empty, maxLine(l.limit), raiseLimit)
	case err != nil:
		return nil, fmt.Errorf("read line %d: %w", l.line+empty, err)
	}
	return nil, io.EOF
}

// next returns the next value, or io.EOF.
func (l *valueLines) next() (v value.Value, err error) {
	line, err := l.scan()
	if err != nil {
		return v, err
	}
	if l.format == AnyFormat {
		first := line
		if len(first) == 0 {
			first = l.after
		}
		if l.format, err = formatOf(first); err != nil {
			return v, fmt.Errorf("line %d: %w", l.line+l.empty, err)
		}
	}
	if err = input.CheckUTF8(line); err == nil {
		if l.format == JSONLines {
			if v, err = parseLine(line); err != nil && l.guessed {
				err = fmt.Errorf("%w; the file looks like JSON lines; if it is plain text, use --format text", err)
			}
		} else {
			v = value.String(string(line))
		}
	}
	if err != nil {
		return v, fmt.Errorf("line %d: %w", l.line, err)
	}
	if n := len(v.String()); n > l.limit {
		return v, fmt.Errorf("line %d: value too long: %d bytes, maximum %d; %s", l.line, n, l.limit, raiseLimit)
	}
	l.sum = crc32.Update(crc32.Update(l.sum, protocol.Castagnoli, []byte(v.String())), protocol.Castagnoli, []byte{'\n'})
	return v, nil
}

// HoldsValues reports whether a file is empty or begins with a JSON value, so
// that it cannot be a cluster file.
func HoldsValues(in io.Reader) bool {
	l := newValueLines(in, AnyFormat)
	line, err := l.scan()
	if err == nil && len(line) == 0 {
		line = l.after
	}
	line = bytes.TrimSpace(line)
	if len(line) > 0 && line[0] == '{' {
		_, err := parseLine(line)
		return err == nil
	}
	return err == io.EOF || json.Valid(line)
}

// formatOf determines the format of a file from its first line.
func formatOf(line []byte) (ImportFormat, error) {
	line = bytes.TrimSpace(line)
	switch {
	case len(line) == 0:
		return AnyFormat, errors.New("cannot detect the format: the first line has only white space; set --format json or --format text")
	case bytes.IndexByte([]byte(`{["`), line[0]) >= 0, json.Valid(line):
		return JSONLines, nil
	}
	return PlainText, nil
}

func parseLine(line []byte) (v value.Value, err error) {
	line = bytes.TrimSpace(line)
	if len(line) == 0 || line[0] != '{' {
		return value.Parse(string(line))
	}
	var object struct {
		Index uint64       `json:"index"`
		Value *value.Value `json:"value"`
	}
	d := json.NewDecoder(bytes.NewReader(line))
	d.DisallowUnknownFields()
	if err := d.Decode(&object); err != nil {
		return v, err
	}
	if object.Value == nil || d.More() {
		return v, errors.New(`want a value, or {"index": N, "value": VALUE}`)
	}
	return *object.Value, nil
}

// batch returns the values of the next request, up to most of them, and the error that ends them.
// Afterwards l.sum covers the returned values.
func (l *valueLines) batch(most int) (batch []value.Value, err error) {
	bytes := 0
	if l.held != nil {
		batch, bytes = append(batch, *l.held), len(l.held.String())
		l.held, l.sum = nil, l.heldSum
	}
	for len(batch) < most {
		before := l.sum
		v, err := l.next()
		if err != nil {
			return batch, err
		}
		if bytes += len(v.String()) + 1; bytes > importBatchBytes && len(batch) > 0 {
			l.held, l.heldSum, l.sum = &v, l.sum, before
			return batch, nil
		}
		batch = append(batch, v)
	}
	return batch, nil
}
