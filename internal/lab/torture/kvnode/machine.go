package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"time"

	"paxos/engine"
)

// command changes a key.
type command struct {
	Key     string
	Value   string  // empty: delete the key
	Old     *string // if not nil, the value that the key must have
	Fence   fence   // zero unless it was proposed in a term
	Padding string
}

// fence is a term and the node that has got it.
type fence struct {
	Term uint64
	Node engine.NodeID
}

// state is all that a snapshot contains.
type state struct {
	Ledger   []uint32 // for each command, a checksum of it, its time and all commands before it
	Keys     map[string]string
	Fence    fence     // of the last command that had one
	Time     time.Time // of the last command; only in a batcher
	Position uint64    // a plain machine can only count its commands, which gives a lower bound
}

func (s *state) Persist(w io.Writer) error { return json.NewEncoder(w).Encode(s) }

func (s *state) Release() {}

// machine is an engine.Machine and an engine.Checksummer.
type machine struct {
	state
	file string // of a durable machine
}

func newMachine(preload int) *machine {
	m := &machine{state: state{Keys: map[string]string{}}}
	for n := range preload {
		m.Ledger = append(m.Ledger, uint32(n+1))
	}
	return m
}

// as returns m with the optional methods of a kind. A durable machine continues with the state in file.
func (m *machine) as(kind, file string) (engine.Machine, error) {
	switch kind {
	case "plain":
		return m, nil
	case "batcher":
		return batcher{machine: m}, nil
	case "durable":
		return durable{machine: m}, m.load(file)
	case "durable-batcher":
		return durableBatcher{batcher: batcher{machine: m}}, m.load(file)
	}
	return nil, fmt.Errorf("--machine %q: want plain, batcher, durable or durable-batcher", kind)
}

// Apply reports whether the key had the value that the command requires.
func (m *machine) Apply(data []byte) any {
	var c command
	if err := json.Unmarshal(data, &c); err != nil {
		panic(fmt.Sprintf("a command that was never proposed: %.100q", data))
	}
	if c.Fence.Term != 0 {
		if c.Fence.Term <= m.Fence.Term && c.Fence != m.Fence {
			panic(fmt.Sprintf("a command of %+v after one of %+v", c.Fence, m.Fence))
		}
		m.Fence = c.Fence
	}
	m.Position++
	m.Ledger = append(m.Ledger, crc32.Update(uint32(m.ReplicaChecksum())+uint32(m.Time.UnixMicro()), crc32.IEEETable, data))
	switch {
	case c.Old != nil && m.Keys[c.Key] != *c.Old:
		return false
	case c.Value == "":
		delete(m.Keys, c.Key)
	default:
		m.Keys[c.Key] = c.Value
	}
	return true
}

// saveEvery is the number of commands after which a durable machine writes its file.
const saveEvery = 200

func (m *machine) applyEntry(e engine.Entry) any {
	if e.Index < m.Position || e.Time.Before(m.Time) {
		panic(fmt.Sprintf("a command with index %d and time %s at position %d and time %s", e.Index, e.Time, m.Position, m.Time))
	}
	m.Position = e.Index
	m.Time = e.Time
	result := m.Apply(e.Command)
	if m.file != "" && len(m.Ledger)%saveEvery == 0 {
		if err := m.save(); err != nil { // the file keeps an older state, which the engine allows
			slog.Warn("state not saved", "error", err)
		}
	}
	return result
}

func (m *machine) ReplicaChecksum() uint64 {
	if len(m.Ledger) == 0 {
		return 0
	}
	return uint64(m.Ledger[len(m.Ledger)-1])
}

func (m *machine) Snapshot(w io.Writer) error { return m.Persist(w) }

func (m *machine) Restore(r io.Reader) error {
	m.state = state{}
	return json.NewDecoder(r).Decode(&m.state)
}

func (m *machine) load(file string) error {
	m.file = file
	f, err := os.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	return m.Restore(f)
}

// save replaces the file. A power cut may bring an earlier one back, but no incomplete one.
func (m *machine) save() error {
	f, err := os.Create(m.file + ".new")
	if err != nil {
		return err
	}
	if err := errors.Join(m.Persist(f), f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), m.file)
}

// batcher is an engine.Batcher and an engine.Snapshotter.
type batcher struct{ *machine }

func (b batcher) ApplyBatch(entries []engine.Entry) {
	for i, e := range entries {
		entries[i].Result = b.applyEntry(e)
	}
}

func (b batcher) PrepareSnapshot() (engine.Snapshot, error) {
	frozen := b.state // the ledger only grows
	frozen.Keys = maps.Clone(b.Keys)
	return &frozen, nil
}

// durable is an engine.Durable.
type durable struct{ *machine }

func (d durable) Applied() uint64 { return d.Position }

func (d durable) ApplyAt(index uint64, data []byte) any {
	return d.applyEntry(engine.Entry{Index: index, Command: data})
}

type durableBatcher struct{ batcher }

func (d durableBatcher) Applied() uint64 { return d.Position }
