package system

import (
	"time"

	"paxos/internal/lab/bench/load"
)

// capacity is the maximum number of packets that are being delayed.
const capacity = 1 << 18

// line is a delay line: it releases IDs in their order, each a fixed time after it was added.
type line struct {
	delay time.Duration
	held  chan held
	ended chan error
}

type held struct {
	id  uint64
	due time.Time
}

// newLine starts a line that calls release with all IDs that are due.
func newLine(delay time.Duration, release func(ids []uint64) error) *line {
	l := &line{delay: delay, held: make(chan held, capacity), ended: make(chan error, 1)}
	go func() {
		l.ended <- l.run(release)
		for range l.held { // after an error, add must not block
		}
	}()
	return l
}

func (l *line) add(id uint64) { l.held <- held{id, time.Now().Add(l.delay)} }

// close waits until all IDs are released. No call of add may follow.
func (l *line) close() error {
	close(l.held)
	return <-l.ended
}

func (l *line) run(release func([]uint64) error) error {
	alarm, err := load.NewAlarm()
	if err != nil {
		return err
	}
	defer alarm.Close()
	var due []uint64
	flush := func() (err error) {
		if len(due) > 0 {
			err, due = release(due), due[:0]
		}
		return err
	}
	for h := range l.held {
		if time.Now().Before(h.due) {
			if err := flush(); err != nil {
				return err
			}
			if err := alarm.SleepUntil(h.due); err != nil {
				return err
			}
		}
		if due = append(due, h.id); len(l.held) == 0 {
			if err := flush(); err != nil {
				return err
			}
		}
	}
	return nil
}
