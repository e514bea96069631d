package server

import (
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"paxos/internal/server/jsonscan"
	"paxos/server/value"
)

// smallBody is the number of bytes of each body that are
// not counted: the limit on connections bounds them.
const smallBody = 4 << 10

// bodyPart is how much of a body must arrive within Limits.BodyTime. A link of 64 kbit/s
// needs less than half of the default, and a sender that trickles cannot hold memory for ever.
const bodyPart = 32 << 10

// bulkEighths is how much of Server.bodies bulk requests may use. Otherwise a few of
// them would lock other appends out. By default, two of the largest bodies fit.
const bulkEighths = 3

// budget limits a resource that many requests share, such as the memory for bodies.
type budget struct {
	limit int64
	used  atomic.Int64
}

// acquire reserves n units and returns true, or reserves nothing and returns false.
func (b *budget) acquire(n int64) bool { return b.acquireWithin(n, b.limit) }

// acquireWithin is acquire with a lower limit.
func (b *budget) acquireWithin(n, limit int64) bool {
	if b.used.Add(n) <= limit {
		return true
	}
	b.used.Add(-n)
	return false
}

func (b *budget) release(n int64) {
	if b.used.Add(-n) < 0 {
		panic("server: released more bytes of request bodies than acquired")
	}
}

// readBody reads the request's body into x.body. It counts the bytes that arrive, not those that
// are announced, so a client that announces much and sends little uses little of the budget.
func (x *exchange) readBody() error {
	limit := x.s.limits.BodyBytes
	if x.bulk {
		limit = maxBulkBytes
	}
	if x.r.ContentLength > int64(limit) {
		return x.bodyTooLarge()
	}
	if x.body = x.body[:0]; x.r.ContentLength == 0 {
		return nil
	}
	if cap(x.body) == 0 {
		x.body = make([]byte, 0, smallBody)
	}
	for asked := false; ; {
		n, err := x.r.Body.Read(x.body[len(x.body):cap(x.body)])
		x.body = x.body[:len(x.body)+n]
		if len(x.body)/bodyPart != (len(x.body)-n)/bodyPart {
			_ = http.NewResponseController(x.w).SetReadDeadline(time.Now().Add(x.s.limits.BodyTime))
		}
		switch {
		case len(x.body) > limit:
			return x.bodyTooLarge()
		case errors.Is(err, io.EOF):
			// Otherwise the deadline for the body would end the wait for the cluster.
			_ = http.NewResponseController(x.w).SetReadDeadline(time.Time{})
			return nil
		case errors.Is(err, os.ErrDeadlineExceeded):
			// The path is at fault, not the request, so clients must try again.
			return unavailable("read the request body: timed out; send the request again")
		case err != nil:
			return bad("read the request body: %v", err).closing()
		case len(x.body) == cap(x.body):
			if !asked { // only now, so that a silent sender takes no turn
				asked = true
				stopTimer := x.awaitTurn()
				defer stopTimer()
			}
			if err := x.growBody(limit); err != nil {
				return err
			}
		}
	}
}

// growBody quadruples the capacity of x.body, up to one byte
// over the limit and to what the announced length needs.
func (x *exchange) growBody(limit int) error {
	size := min(4*cap(x.body), limit+1)
	if n := x.r.ContentLength; n > 0 {
		size = min(size, max(int(n)+1, maxKeptBody))
	}
	next := x.spareBody(size)
	if next != nil {
		size = cap(next)
	}
	within := x.s.bodies.limit
	if x.bulk {
		within = within / 8 * bulkEighths
	}
	if more := int64(size) - smallBody - x.reserved; more > 0 {
		if !x.s.bodies.acquireWithin(more, within) {
			return busy("too many large requests at once").closing()
		}
		x.reserved += more
	}
	if next == nil {
		next = make([]byte, 0, size)
	}
	x.body = append(next, x.body...)
	return nil
}

// spareBody returns the buffer of an earlier large body if its capacity
// is at least size and less than twice the announced length, else nil.
func (x *exchange) spareBody(size int) []byte {
	spare := x.s.spareBodies.Get()
	if cap(*spare) < size || int64(cap(*spare)) >= 2*x.r.ContentLength {
		return nil
	}
	return *spare
}

func (x *exchange) bodyTooLarge() error {
	if x.bulk {
		return bulkTooLarge().closing()
	}
	return tooLarge("request body too large: the limit is %d bytes; send fewer values, or raise --max-value for a large one", x.s.limits.BodyBytes).closing()
}

// parseBody parses the body, which must be one JSON object, with s. It calls field with the quoted name
// of each field, and field must read its value. Fields that are not in names, and duplicates, are errors.
func (x *exchange) parseBody(s *jsonscan.Scanner, names []string, field func(name string)) error {
	s.In = x.body
	seen := 0 // bit i is set for names[i]
	s.Object(func(name []byte, at int) {
		switch i := slices.Index(names, string(name)); {
		case i < 0:
			s.Fail(at, "unknown field %.80s", name)
		case seen&(1<<i) != 0:
			s.Fail(at, "duplicate field %s", name)
		default:
			seen |= 1 << i
			field(names[i])
		}
	})
	if s.Peek(); s.At < len(s.In) {
		s.Fail(s.At, "unexpected data after the object")
	}
	if e, ok := s.Err.(*value.Error); ok {
		return bad("%v of the body", e)
	}
	return s.Err
}
