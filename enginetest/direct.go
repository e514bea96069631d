package enginetest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"paxos/engine"
)

// Some mistakes need no cluster, but calls that a simulated one does not make: indexes with gaps, batches
// of many sizes, memory that cannot be written, another date. These checks call machines directly.

// directCommands is the number of commands in these checks.
const directCommands = 300

// direct has the commands of the checks, and what a machine does with them one by one.
type direct struct {
	Machine
	entries []engine.Entry
	results []string
}

// checkDirectly returns the first mistake that the checks find.
func checkDirectly(t testing.TB, m Machine) error {
	d := &direct{Machine: m}
	r := rand.New(rand.NewPCG(1, 0))
	next := engine.Entry{Time: time.Unix(1e9, 0).UTC()}
	for range directCommands {
		next.Command = m.Command(r)
		d.entries = append(d.entries, next)
		next.Index += 1 + uint64(r.IntN(4)/3)
		next.Time = next.Time.Add(time.Duration(r.IntN(3)) * time.Second)
	}
	for _, check := range []func() error{d.checkReplicas, d.checkBatches, d.checkWrites, func() error { return d.checkClock(t) }} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

// call passes entries to a machine as the engine does, and sets their results.
func call(m engine.Machine, entries []engine.Entry) {
	if b, ok := m.(engine.Batcher); ok {
		b.ApplyBatch(entries)
		return
	}
	for i, e := range entries {
		if d, ok := m.(engine.Durable); ok {
			entries[i].Result = d.ApplyAt(e.Index, e.Command)
		} else {
			entries[i].Result = m.Apply(e.Command)
		}
	}
}

// apply applies the entries from one number to before another, in one batch. The first
// machine that applies an entry determines its result, which all later ones must return.
func (d *direct) apply(m engine.Machine, from, to int) error {
	batch := slices.Clone(d.entries[from:to])
	for i := range batch {
		batch[i].Command = bytes.Clone(batch[i].Command)
	}
	call(m, batch)
	for i, e := range batch {
		got := fmt.Sprintf("%+v", e.Result)
		if d.Format != nil {
			got = d.Format(e.Result)
		}
		if from+i == len(d.results) {
			d.results = append(d.results, got)
		}
		if want := d.results[from+i]; got != want {
			return fmt.Errorf("command %q returned %s; want %s", d.entries[from+i].Command, got, want)
		}
	}
	if at, durable := position(m); durable && at != d.entries[to-1].Index+1 {
		return fmt.Errorf("method Applied returned %d after the command with index %d; store the index plus 1, because indexes have gaps", at, d.entries[to-1].Index)
	}
	return nil
}

// position returns the position of a machine that keeps its state.
func position(m engine.Machine) (at uint64, durable bool) {
	_, batches := m.(engine.Batcher)
	_, applies := m.(engine.Durable)
	if d, ok := m.(interface{ Applied() uint64 }); ok && (batches || applies) {
		return d.Applied(), true
	}
	return 0, false
}

// compare returns an error if two machines with the same commands differ in their state or checksum.
func (d *direct) compare(m, other engine.Machine) error {
	if d.State != nil {
		if got, want := d.State(m), d.State(other); got != want {
			return fmt.Errorf("the state is\n%s\nwant:\n%s", got, want)
		}
	}
	if c, ok := m.(engine.Checksummer); ok {
		got, want := c.ReplicaChecksum(), other.(engine.Checksummer).ReplicaChecksum()
		if got != want && got != 0 && want != 0 {
			return fmt.Errorf("ReplicaChecksum returned %x, and %x on another node with the same commands", got, want)
		}
	}
	return nil
}

// checkReplicas compares two machines after each command. From time to time, the second one is
// restored from a snapshot of the first, or replaced by a new one that is.
func (d *direct) checkReplicas() error {
	first, second := d.New(), d.New()
	for i, e := range d.entries {
		if err := cmp.Or(d.apply(first, i, i+1), d.apply(second, i, i+1), d.compare(second, first)); err != nil {
			return fmt.Errorf("after command %d: %w", i+1, err)
		}
		if i%100 != 50 {
			continue
		}
		if i == 50 {
			second = d.New()
		}
		if err := cmp.Or(restore(second, first, e.Index+1), d.compare(second, first)); err != nil {
			return fmt.Errorf("restored from the snapshot after command %d: %w", i+1, err)
		}
	}
	return nil
}

// restore restores a machine from a snapshot of another one, which is at a position.
func restore(m, from engine.Machine, at uint64) error {
	write := from.Snapshot
	if s, ok := from.(engine.Snapshotter); ok {
		view, err := s.PrepareSnapshot()
		if err != nil {
			return err
		}
		defer view.Release()
		write = view.Persist
	}
	var image bytes.Buffer
	if err := write(&image); err != nil {
		return err
	}
	if err := m.Restore(&image); err != nil {
		return err
	}
	if got, durable := position(m); durable && got != at && got != 0 {
		return fmt.Errorf("method Applied returned %d; want 0 or %d, because indexes have gaps", got, at)
	}
	return nil
}

// checkBatches checks that the division into batches changes nothing.
func (d *direct) checkBatches() error {
	m := d.New()
	if _, ok := m.(engine.Batcher); !ok {
		return nil
	}
	single := d.New()
	for from, size := 0, 2; from < len(d.entries); from, size = from+size, size+3 {
		to := min(from+size, len(d.entries))
		for i := from; i < to; i++ {
			if err := d.apply(single, i, i+1); err != nil {
				return err
			}
		}
		if err := cmp.Or(d.apply(m, from, to), d.compare(m, single)); err != nil {
			return fmt.Errorf("with a batch of %d commands instead of single ones: %w", to-from, err)
		}
	}
	return nil
}

// checkWrites applies commands from memory that cannot be written. That also finds a
// change that Apply undoes, which other readers of the engine's list would see.
func (d *direct) checkWrites() (err error) {
	entries := slices.Clone(d.entries[:directCommands/3])
	var all []byte
	for _, e := range entries {
		all = append(all, e.Command...)
	}
	if all, err = readOnly(all); err != nil {
		return err
	}
	var command []byte
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			if _, fault := p.(interface{ Addr() uintptr }); !fault {
				panic(p)
			}
			err = fmt.Errorf("method Apply modified the bytes of the command %q, perhaps only for a moment; copy them first", command)
		}
	}()
	m := d.New()
	for i := range entries {
		n := len(entries[i].Command)
		command, all = all[:n:n], all[n:]
		entries[i].Command = command
		call(m, entries[i:i+1])
	}
	return nil
}

// checkClock applies the commands while the clock shows the year 2000, and moves on by over an hour for each.
func (d *direct) checkClock(t testing.TB) (err error) {
	if !d.FakeClock {
		return nil
	}
	test, ok := t.(*testing.T)
	if !ok {
		return errors.New("FakeClock needs a *testing.T")
	}
	today, then := d.New(), d.New()
	if err := d.apply(today, 0, len(d.entries)); err != nil {
		return err
	}
	synctest.Test(test, func(*testing.T) {
		for i := 0; i < len(d.entries) && err == nil; i++ {
			time.Sleep(time.Hour + time.Minute + time.Second)
			err = d.apply(then, i, i+1)
		}
	})
	if err = cmp.Or(err, d.compare(then, today)); err != nil {
		return fmt.Errorf("on another date: %w; do not read the clock, but use Entry.Time or a time in the command", err)
	}
	return nil
}
