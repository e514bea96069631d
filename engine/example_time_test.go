package engine_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"paxos/engine"
)

// lease belongs to one holder at a time. A command is the name of a holder that wants it for a minute.
type lease struct {
	Holder []byte
	Until  time.Time
}

var _ engine.Batcher = (*lease)(nil)

func (l *lease) ApplyBatch(entries []engine.Entry) {
	for i, e := range entries {
		entries[i].Result = l.grant(e.Command, e.Time)
	}
}

// grant returns the end of the lease, or an error.
func (l *lease) grant(holder []byte, now time.Time) any {
	if now.IsZero() { // the lease would be over as soon as commands have a time
		return errors.New("the cluster has no time yet")
	}
	if now.Before(l.Until) && !bytes.Equal(holder, l.Holder) {
		return fmt.Errorf("%s has the lease", l.Holder)
	}
	l.Holder = bytes.Clone(holder)
	l.Until = now.Add(time.Minute)
	return l.Until
}

// Apply is part of every Machine, but not used for a Batcher.
func (l *lease) Apply([]byte) any { panic("use ApplyBatch") }

func (l *lease) Snapshot(w io.Writer) error { return json.NewEncoder(w).Encode(l) }

func (l *lease) Restore(r io.Reader) error { return json.NewDecoder(r).Decode(l) }

// A machine takes the time from its entries, and grants nothing while they have none.
func ExampleEntry_timeToLive() {
	noon := time.Date(2030, time.May, 1, 12, 0, 0, 0, time.UTC)
	batch := []engine.Entry{
		{Command: []byte("alice")},
		{Command: []byte("bob"), Time: noon},
		{Command: []byte("alice"), Time: noon.Add(time.Second)},
		{Command: []byte("alice"), Time: noon.Add(time.Minute)},
	}
	new(lease).ApplyBatch(batch)
	for _, e := range batch {
		fmt.Printf("%s: %v\n", e.Command, e.Result)
	}
	// Output:
	// alice: the cluster has no time yet
	// bob: 2030-05-01 12:01:00 +0000 UTC
	// alice: bob has the lease
	// alice: 2030-05-01 12:02:00 +0000 UTC
}
