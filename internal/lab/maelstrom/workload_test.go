//go:build integration

package maelstrom

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/lab/history/edn"
	"paxos/internal/lab/history/judge"
)

// testLoad has the state that the clients of a test share.
type testLoad struct {
	seed     uint64
	recorder *history.Recorder
	count    atomic.Int64 // operations so far
}

const (
	testClients   = 8
	testKeys      = 3  // in use at once
	testPerKey    = 60 // approximate number of operations on a key before it is replaced
	testAnswer    = 2 * time.Second
	testElements  = 4 // maximum per transaction
	finalPatience = 3 * time.Minute
)

func newTestLoad(seed uint64) *testLoad {
	return &testLoad{seed: seed, recorder: history.NewRecorder(time.Now())}
}

// testWorker is a client of a workload and its process in the history.
type testWorker struct {
	*testLoad
	cluster *testCluster
	client  *testClient
	rng     *rand.Rand
	process int
}

// run runs clients until ctx ends.
func (l *testLoad) run(ctx context.Context, c *testCluster, one func(*testWorker)) {
	var workers sync.WaitGroup
	for i := range testClients {
		workers.Go(func() {
			w := &testWorker{testLoad: l, cluster: c, client: c.client(), rng: rand.New(rand.NewPCG(l.seed, uint64(i))), process: l.recorder.NewProcess()}
			defer w.client.close()
			for ctx.Err() == nil {
				one(w)
				time.Sleep(time.Duration(w.rng.Int64N(int64(6 * time.Millisecond))))
			}
		})
	}
	workers.Wait()
}

// key returns a random key of those in use, which change with the number of operations.
func (w *testWorker) key() int64 {
	return w.count.Load()/(testKeys*testPerKey)*testKeys + w.rng.Int64N(testKeys)
}

// do runs and records one operation. answered converts a successful answer to its value in the
// history; ok is false if the answer does not fit the request, and the outcome is then unknown.
func (w *testWorker) do(f history.F, asked any, node string, body map[string]any, answered func(*testReply) (value any, ok bool)) (done bool) {
	w.recorder.InvokeAt(w.process, f, asked, w.client.name, node)
	reply, err := w.client.call(node, body, testAnswer)
	switch outcome, reason := reply.outcome(err); {
	case outcome == history.Fail && f == history.Read && reason == history.FoundNothing:
		w.recorder.OK(w.process, edn.Vector{body["key"], history.Absent})
		return true
	case outcome == history.Fail:
		w.recorder.Fail(w.process, reason)
	case outcome == history.OK:
		if value, ok := answered(&reply); ok {
			w.recorder.OK(w.process, value)
			return true
		}
		fallthrough
	default:
		w.process = w.recorder.Info(w.process, fmt.Sprintf("%s%v", reason, err))
	}
	return false
}

// register runs a random operation of lin-kv. There are few values, so that
// compare-and-set often succeeds.
func (w *testWorker) register() {
	w.count.Add(1)
	key, from, value := w.key(), w.rng.Int64N(5), w.rng.Int64N(5)
	node := w.cluster.names[w.rng.IntN(len(w.cluster.names))]
	switch w.rng.IntN(3) {
	case 0:
		w.readRegister(key, node)
	case 1:
		asked := edn.Vector{key, value}
		w.do(history.Write, asked, node, map[string]any{"type": "write", "key": key, "value": value}, func(*testReply) (any, bool) { return asked, true })
	default:
		asked := edn.Vector{key, edn.Ints{from, value}}
		w.do(history.CAS, asked, node, map[string]any{"type": "cas", "key": key, "from": from, "to": value}, func(*testReply) (any, bool) { return asked, true })
	}
}

func (w *testWorker) readRegister(key int64, node string) (done bool) {
	return w.do(history.Read, edn.Vector{key, nil}, node, map[string]any{"type": "read", "key": key}, func(r *testReply) (any, bool) {
		value, err := strconv.ParseInt(string(r.Value), 10, 64)
		return edn.Vector{key, value}, err == nil
	})
}

// transaction runs a random transaction of txn-list-append.
func (w *testWorker) transaction() {
	number := w.count.Add(1)
	var txn edn.Vector
	for i := range 1 + w.rng.Int64N(testElements) {
		if key := w.key(); w.rng.IntN(2) == 0 {
			txn = append(txn, edn.Vector{edn.Keyword("append"), key, number*testElements + i}) // a unique value
		} else {
			txn = append(txn, edn.Vector{edn.Keyword("r"), key, nil})
		}
	}
	w.transact(txn, w.cluster.names[w.rng.IntN(len(w.cluster.names))])
}

func (w *testWorker) transact(txn edn.Vector, node string) (done bool) {
	return w.do(history.Txn, txn, node, map[string]any{"type": "txn", "txn": txn}, func(r *testReply) (any, bool) {
		answered := make(edn.Vector, len(txn))
		if len(r.Txn) != len(txn) {
			return nil, false
		}
		for i, one := range txn {
			step := slices.Clone(one.(edn.Vector))
			if step[0] == edn.Keyword("r") {
				var list edn.Ints
				if json.Unmarshal(r.Txn[i][2], &list) != nil {
					return nil, false
				}
				step[2] = list
			}
			answered[i] = step
		}
		return answered, true
	})
}

// readAll reads all keys used so far at every node, after all faults were healed.
func (l *testLoad) readAll(t *testing.T, c *testCluster, transactions bool) {
	t.Helper()
	keys := (l.count.Load()/(testKeys*testPerKey) + 1) * testKeys
	var txn edn.Vector
	for key := range keys {
		txn = append(txn, edn.Vector{edn.Keyword("r"), key, nil})
	}
	w := &testWorker{testLoad: l, cluster: c, client: c.client(), process: l.recorder.NewProcess()}
	defer w.client.close()
	until := func(node string, done func() bool) {
		for end := time.Now().Add(finalPatience); !done(); time.Sleep(20 * time.Millisecond) {
			if time.Now().After(end) {
				ops := l.recorder.Ops()
				t.Fatalf("no answer from %s within %v after healing; the last attempt: %+v", node, finalPatience, ops[len(ops)-1])
			}
		}
	}
	for _, node := range c.names {
		if transactions {
			until(node, func() bool { return w.transact(txn, node) })
			continue
		}
		for key := range keys {
			until(node, func() bool { return w.readRegister(key, node) })
		}
	}
}

// check checks the recorded history.
func (l *testLoad) check(t *testing.T, model string) *judge.Verdict {
	t.Helper()
	v, err := judge.Check(l.recorder.Ops(), model, 5*time.Minute)
	must(t, err)
	return v
}
