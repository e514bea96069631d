package apply

import "time"

// idleAfter is how long a machine must have had no command before its checksum is reported between
// two chunks. The report must leave before an idle group falls asleep.
const idleAfter = 250 * time.Millisecond

// idleWatch reports the checksum of a machine that has come to rest.
type idleWatch struct {
	timer    <-chan time.Time // nil: it is not set
	setAt    uint64           // the machine's position when it was set
	reported uint64           // the position of the last report
}

// set sets the timer if there is a position to report. Under load, that costs one timer per interval.
func (w *idleWatch) set(r *Reader) {
	if w.timer == nil && r.machine.Checksum != nil && r.Next() != w.reported {
		w.timer = time.After(idleAfter)
		w.setAt = r.Next()
	}
}

// fired reports the checksum, unless the machine has moved on, or waits for an image.
func (w *idleWatch) fired(r *Reader) {
	w.timer = nil
	if r.Next() != w.setAt || r.needsImage || r.restoreErr != nil {
		return
	}
	r.applying.Lock() // it is called like Apply
	defer r.applying.Unlock()
	r.reportChecksum(w.setAt)
	w.reported = w.setAt
}
