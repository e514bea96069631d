package storage

import (
	"errors"
	"fmt"

	"paxos/storage/kv"
)

// Pin is a consistent view of a running store for another process that reads its files. The pages
// that Meta refers to remain unchanged until the pin is released.
type Pin struct {
	*kv.Pin
	// Durable is the end of the durable log right after the view was taken.
	Durable Position

	updateSteps uint64 // of the store, when the view was taken
}

// Pin pins the current state of the database. It changes nothing, and its
// errors do not end the store.
func (d *Database) Pin() (*Pin, error) {
	if err := d.firstErr.get(); err != nil {
		return nil, err
	}
	db, ok := d.reader.db.(kv.Pinner)
	if !ok {
		return nil, errors.New("this database cannot be pinned")
	}
	d.mu.Lock() // no checkpoint between the view and the record of the segments that it needs
	defer d.mu.Unlock()
	held, err := db.Pin()
	if err != nil {
		return nil, fmt.Errorf("pin a view of the database: %w", err)
	}
	pin := &Pin{Pin: held, Durable: d.log.End(), updateSteps: d.counters.updateSteps.Load()}
	d.front.pins[pin] = d.firstNeeded() // until the pin is lost or released
	return pin, nil
}

// Pinned reports whether a pin is held.
func (d *Database) Pinned() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.front.forgetLostPins()
	return len(d.front.pins) > 0
}
