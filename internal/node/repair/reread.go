package repair

import (
	"time"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// Reread reads something again that the start of the process could not read. It runs outside the event loop.
// It returns what the event loop must do to finish, or nil if it must be repeated. An error has ended the store.
type Reread func() (finish func(), err error)

// firstRereadPause leaves the peers time to supply a copy, because a bad block can hold up the disk for seconds.
const firstRereadPause = time.Second

// rereads are those of Config.Rereads that have not finished. They take turns.
type rereads struct {
	waiting []Reread
	failed  int
	at      protocol.Time // when the first one is due
}

// reread begins the next Reread, if that is due.
func (r *Repairer) reread(now protocol.Time) {
	q := &r.rereads
	if len(q.waiting) == 0 || now < q.at {
		return
	}
	read := q.waiting[0]
	var finish func()
	r.do(func() (err error) {
		finish, err = read()
		return err
	}, func(now protocol.Time) {
		q.waiting = q.waiting[1:]
		if finish != nil {
			finish()
			return
		}
		q.waiting = append(q.waiting, read)
		q.at = now.Add(rtt.BackOff(firstRereadPause, longestPause, q.failed))
		q.failed++
	})
}
