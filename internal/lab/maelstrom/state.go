package maelstrom

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"sync"

	"paxos/list"
)

// The micro-operations. A cas request has one of them, a transaction several.
const (
	doRead   = "r"
	doWrite  = "w"
	doCAS    = "cas"
	doAppend = "append"
)

// op is one micro-operation. Its JSON values are canonical.
type op struct {
	Do    string          `json:"do"`
	Key   json.RawMessage `json:"key"`
	From  json.RawMessage `json:"from,omitempty"`  // what a cas expects
	Value json.RawMessage `json:"value,omitempty"` // written or appended
}

// command is an entry of the replicated list: operations that are applied together or not at all,
// and a tag by which a node recognizes its own commands.
type command struct {
	Life string `json:"life"` // random id of one run of a node
	Seq  uint64 `json:"seq"`  // number of the command in that run
	Ops  []op   `json:"ops"`
}

func decodeCommand(entry []byte) (c command, err error) {
	if err := json.Unmarshal(entry, &c); err != nil {
		return c, err
	}
	for i, o := range c.Ops {
		if !o.valid() {
			return c, fmt.Errorf("operation %d is %q with a key of %d bytes", i, o.Do, len(o.Key))
		}
	}
	return c, nil
}

func (o *op) valid() bool {
	if len(o.Key) == 0 {
		return false
	}
	switch o.Do {
	case doRead:
		return true
	case doWrite, doAppend:
		return len(o.Value) > 0
	case doCAS:
		return len(o.Value) > 0 && len(o.From) > 0
	}
	return false
}

// state is a key-value store with canonical keys and values. It is deterministic: the effect of
// apply depends only on the state and the operations.
type state map[string]string

// answer is the result of a request's operations.
type answer struct {
	results []result // one per operation
	failure *failure // if not nil, no operation was applied
}

// result is what a read found.
type result struct {
	value string
	found bool
}

// apply applies all operations in order, or none of them.
func (s state) apply(ops []op) answer {
	changed := make(state)
	a := answer{results: make([]result, len(ops))}
	for i := range ops {
		if a.results[i], a.failure = s.step(changed, &ops[i]); a.failure != nil {
			return a
		}
	}
	maps.Copy(s, changed)
	return a
}

// step applies one operation. It reads s with the changes in changed, and adds its own to these.
func (s state) step(changed state, o *op) (result, *failure) {
	key := string(o.Key)
	old, found := changed[key]
	if !found {
		old, found = s[key]
	}
	switch o.Do {
	case doRead:
		return result{old, found}, nil
	case doWrite:
		changed[key] = string(o.Value)
	case doCAS:
		if !found {
			return result{}, failed(codeNoKey, "there is no key %s", key)
		}
		if old != string(o.From) {
			return result{}, failed(codePrecondition, "key %s is %s, not %s", key, old, o.From)
		}
		changed[key] = string(o.Value)
	case doAppend:
		longer, ok := appendTo(old, found, string(o.Value))
		if !ok {
			return result{}, failed(codePrecondition, "key %s is %s, which is not a list", key, old)
		}
		changed[key] = longer
	}
	return result{}, nil
}

// appendTo appends an element to a canonical JSON array. It returns false
// if the value is not an array.
func appendTo(array string, found bool, element string) (string, bool) {
	switch {
	case !found || array == "[]":
		return "[" + element + "]", true
	case array[0] != '[':
		return "", false
	}
	return array[:len(array)-1] + "," + element + "]", true
}

// replica is this node's copy of the state machine. The engine passes it all entries of the list,
// including those from before the start.
type replica struct {
	life string // tags this node's commands

	mu      sync.Mutex
	state   state
	length  uint64 // number of applied entries
	grown   chan struct{}
	seq     uint64 // of the last command of this run
	waiting map[uint64]chan answer
}

func newReplica(life string) *replica {
	return &replica{life: life, state: make(state), grown: make(chan struct{}), waiting: make(map[uint64]chan answer)}
}

// entries applies entries of the list; it has the signature of node.Options.Entries. An entry that
// is not a command cannot come from a node like this one, and ends the node.
func (r *replica) entries(first uint64, _ int, block []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for index, entry := range list.Entries(first, block) {
		c, err := decodeCommand(entry)
		if err != nil {
			return fmt.Errorf("entry %d of the list is not a command: %w", index, err)
		}
		a := r.state.apply(c.Ops)
		r.length = index + 1
		if c.Life == r.life {
			if to, ok := r.waiting[c.Seq]; ok {
				delete(r.waiting, c.Seq)
				to <- a // does not block: the channel is buffered
			}
		}
	}
	close(r.grown)
	r.grown = make(chan struct{})
	return nil
}

// command returns a command with the given operations, and a channel for its answer. The caller
// must call forget when it no longer waits.
func (r *replica) command(ops []op) (c command, answered <-chan answer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seq++
	to := make(chan answer, 1)
	r.waiting[r.seq] = to
	return command{r.life, r.seq, ops}, to
}

// forget stops waiting for the answer to a command.
func (r *replica) forget(c command) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.waiting, c.Seq)
}

// read applies operations that change nothing, once length entries were applied.
func (r *replica) read(ctx context.Context, length uint64, ops []op) (answer, error) {
	for {
		r.mu.Lock()
		if r.length >= length {
			defer r.mu.Unlock()
			return r.state.apply(ops), nil
		}
		grown := r.grown
		r.mu.Unlock()
		select {
		case <-grown:
		case <-ctx.Done():
			return answer{}, context.Cause(ctx)
		}
	}
}
