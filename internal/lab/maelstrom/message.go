package maelstrom

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"sync"
	"time"
)

// message is a line of Maelstrom's protocol.
type message struct {
	Src  string          `json:"src"`
	Dest string          `json:"dest"`
	Body json.RawMessage `json:"body"`

	header `json:"-"` // of Body
}

// header has the fields that any body may have.
type header struct {
	Type      string `json:"type"`
	MsgID     *int64 `json:"msg_id"`
	InReplyTo *int64 `json:"in_reply_to"`
}

// errNoMessage is wrapped by the errors for lines that are not messages and cannot be answered.
var errNoMessage = errors.New("no message")

// decode decodes a line. The message does not alias it.
func decode(line []byte) (m message, err error) {
	if err := json.Unmarshal(line, &m); err != nil {
		return m, fmt.Errorf("%w: %w", errNoMessage, err)
	}
	if m.Src == "" || m.Dest == "" {
		return m, fmt.Errorf("%w: src %q, dest %q", errNoMessage, m.Src, m.Dest)
	}
	if err := json.Unmarshal(m.Body, &m.header); err != nil {
		return m, fmt.Errorf("%w: its body: %w", errNoMessage, err)
	}
	if m.Type == "" {
		return m, fmt.Errorf("%w: its body has no type", errNoMessage)
	}
	return m, nil
}

// encodeText returns the JSON of v without a line end. It escapes only what must be escaped,
// so canonical texts in v stay unchanged.
func encodeText(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}

// encodeReply returns the line that replies to m, with the given fields in its body.
func encodeReply(self string, m *message, typ string, fields map[string]any) ([]byte, error) {
	body := map[string]any{"type": typ, "in_reply_to": *m.MsgID}
	maps.Copy(body, fields)
	line, err := encodeText(map[string]any{"src": self, "dest": m.Src, "body": body})
	if err != nil {
		return nil, fmt.Errorf("encode a %s for %s: %w", typ, m.Src, err)
	}
	return line, nil
}

// code is one of Maelstrom's error codes.
type code int

// Maelstrom's error codes. All except codeTimeout and codeCrash are definite: the operation did
// not happen and never will. This node does not use node-not-found (1), abort (14),
// key-already-exists (21) and txn-conflict (30), because requests are not forwarded to other
// nodes, and the list orders the transactions.
const (
	codeTimeout      code = 0
	codeNotSupported code = 10
	codeUnavailable  code = 11
	codeMalformed    code = 12
	codeCrash        code = 13
	codeNoKey        code = 20
	codePrecondition code = 22
)

// failure is the outcome of a request that is answered with an error.
type failure struct {
	code code
	text string
}

func (f *failure) Error() string { return f.text }

func failed(c code, format string, args ...any) *failure {
	return &failure{c, fmt.Sprintf(format, args...)}
}

// maxLine is the maximum length of an input line in bytes. It is far above the longest datagram and
// the longest request that can be carried out.
const maxLine = 1 << 20

// errLongLine is returned for a line of more than maxLine bytes, which was skipped.
var errLongLine = errors.New("line too long")

// reader reads lines in bounded memory.
type reader struct{ in *bufio.Reader }

func newReader(in io.Reader) *reader {
	return &reader{bufio.NewReaderSize(in, maxLine+len("\r\n"))}
}

// next returns the next line without its end. The line is valid until the next call. After
// errLongLine, next returns the line after the long one; other errors, including io.EOF, are final.
// A last line without an end was truncated, and is dropped.
func (r *reader) next() ([]byte, error) {
	line, err := r.in.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		return nil, r.skip()
	}
	if err != nil {
		return nil, err
	}
	line = bytes.TrimSuffix(line[:len(line)-1], []byte("\r"))
	if len(line) > maxLine {
		return nil, fmt.Errorf("%w: %d bytes", errLongLine, len(line))
	}
	return line, nil
}

// skip skips the rest of a line.
func (r *reader) skip() error {
	for {
		_, err := r.in.ReadSlice('\n')
		if err == nil {
			return fmt.Errorf("%w: more than %d bytes", errLongLine, maxLine)
		}
		if !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
}

const (
	// datagramBacklog and replyBacklog limit the output queue, in bytes. Datagrams are
	// dropped earlier than replies, but both may be dropped: a slow reader must not block the
	// engine or make memory grow (rule 8).
	datagramBacklog = 4 << 20
	replyBacklog    = 16 << 20
	// printPatience is how long a shutdown waits for the reader of stdout.
	printPatience = 2 * time.Second
)

// printer writes lines in its own goroutine. It is safe for concurrent use.
type printer struct {
	mu      sync.Mutex
	more    sync.Cond
	waiting []byte // complete lines
	closed  bool

	done chan struct{} // closed after the last write
	err  error         // why writing stopped, nil after close; read after done
}

func newPrinter(out io.Writer) *printer {
	p := &printer{done: make(chan struct{})}
	p.more.L = &p.mu
	go p.run(out)
	return p
}

// print queues a copy of the line that consists of parts, unless backlog bytes are queued already.
// It reports whether the line was queued.
func (p *printer) print(backlog int, parts ...[]byte) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(p.waiting) >= backlog {
		return false
	}
	for _, part := range parts {
		p.waiting = append(p.waiting, part...)
	}
	p.waiting = append(p.waiting, '\n')
	p.more.Signal()
	return true
}

func (p *printer) run(out io.Writer) {
	defer close(p.done)
	var lines []byte
	for {
		if lines = p.take(lines[:0]); len(lines) == 0 {
			return
		}
		if _, err := out.Write(lines); err != nil {
			p.err = err
			return
		}
	}
}

// take waits for lines and swaps them for an empty buffer. It returns no lines when the
// printer is closed and everything was taken.
func (p *printer) take(empty []byte) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.waiting) == 0 && !p.closed {
		p.more.Wait()
	}
	lines := p.waiting
	p.waiting = empty
	return lines
}

// close writes the queued lines, and waits at most printPatience for that. If the reader does
// not read, the goroutine is left behind.
func (p *printer) close() {
	p.mu.Lock()
	p.closed = true
	p.more.Signal()
	p.mu.Unlock()
	select {
	case <-p.done:
	case <-time.After(printPatience):
	}
}
