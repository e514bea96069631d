package torture

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/lab/history/edn"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/local/servers"
)

// keyWorkload reads and writes keys of a key-value store: an external program, started as
// described in docs/internals/torture.md. Only its HTTP answers are known, not its leader.
type keyWorkload struct {
	memberClients
	addresses []string
	http      *http.Client
	keys      keys
	values    atomic.Int64 // last value written; values are unique
}

func newKeyWorkload(dir string, o *Options, network *servers.Network, r *history.Recorder) (*keyWorkload, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("make the cluster's folder: %w", err)
	}
	addresses, err := network.Addresses(o.Nodes)
	if err != nil {
		return nil, err
	}
	all := membersOf(KV, o.Nodes)
	f := newFleet(process.NewSet(), all, network, func(i int) process.Spec {
		store := filepath.Join(dir, all[i].name)
		args := programArgs(addresses[i], addresses, store)
		return process.Spec{Name: all[i].name, Binary: o.Program, Args: args, Store: store, Log: store + ".log"}
	})
	w := &keyWorkload{addresses: addresses, http: network.Client(nil)}
	w.memberClients = memberClients{fleet: f, recorder: r, operate: w.doAny}
	return w, nil
}

func programArgs(self string, peers []string, dir string) []string {
	return []string{"--listen", self, "--peers", strings.Join(peers, ","), "--dir", dir}
}

func (w *keyWorkload) close() { w.http.CloseIdleConnections() }

func (w *keyWorkload) leader(context.Context) int { return unknownLeader }

func (w *keyWorkload) ready(ctx context.Context) error {
	return w.waitAll(ctx, "all nodes to do reads", func(status int) bool {
		return status == http.StatusOK || status == http.StatusNotFound
	})
}

func (w *keyWorkload) started(ctx context.Context) error {
	return w.waitAll(ctx, "all nodes to answer", func(int) bool { return true })
}

// waitAll waits until every member answers a read of an unused key with a status that good accepts.
func (w *keyWorkload) waitAll(ctx context.Context, what string, good func(status int) bool) error {
	notYet := func(address string) bool {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		answer, err := send(ctx, w.http, http.MethodGet, "http://"+address+"/kv/ready", "")
		if err != nil {
			return true
		}
		answer.Body.Close()
		return !good(answer.StatusCode)
	}
	return w.Wait(ctx, what, func() (bool, error) { return !slices.ContainsFunc(w.addresses, notYet), nil })
}

// keyMix is the share of each operation, in percent.
var keyMix = []int{readKey: 45, writeKey: 20, swapKey: 30, deleteKey: 5}

// doAny implements memberClients.operate, on a random key.
func (w *keyWorkload) doAny(ctx context.Context, c *recordingClient, member int, patience time.Duration) (bool, error) {
	q := &keyRequest{kind: writeKey, node: member}
	if c.only == anyMember {
		q.kind = keyOperationKind(drawShare(c.random, keyMix))
	}
	return w.do(ctx, c, w.keys.draw(c.random), q, patience)
}

// do runs and records one operation. A compare-and-set that found another value
// counts as answered, though it changed nothing.
func (w *keyWorkload) do(ctx context.Context, c *recordingClient, k *key, q *keyRequest, patience time.Duration) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	w.complete(q, k)
	f := [...]history.F{readKey: history.Read, writeKey: history.Write, swapKey: history.CAS, deleteKey: history.Write}[q.kind]
	c.recorder.InvokeAt(c.process, f, q.asked(), c.name, w.members[q.node].name)
	found, err := w.ask(ctx, q)
	done, forbidden := c.end(q.kind != readKey, q.answered(found), err)
	w.keys.mu.Lock()
	defer w.keys.mu.Unlock()
	switch {
	case done && q.kind == readKey:
		k.last = found
	case done:
		k.last = q.value
	case q.kind != readKey && !errors.Is(err, errNotDone):
		k.unknown++
	}
	return done || errors.Is(err, errDifferent), forbidden
}

// complete fills in the key and values of a request. A compare-and-set expects
// the last value seen; if there is none, the key is read instead.
func (w *keyWorkload) complete(q *keyRequest, k *key) {
	w.keys.mu.Lock()
	defer w.keys.mu.Unlock()
	q.key = k.number
	switch q.kind {
	case swapKey:
		if q.old = k.last; q.old == 0 {
			q.kind = readKey
		}
	case deleteKey:
		if k.deletions++; k.deletions > deletionsOfKey {
			q.kind = writeKey
		}
	}
	if q.kind == writeKey || q.kind == swapKey {
		q.value = w.values.Add(1)
	}
}

// asked returns the value recorded for the invocation: [key value], as in
// Jepsen's independent generators.
func (q *keyRequest) asked() any {
	switch q.kind {
	case writeKey:
		return edn.Vector{q.key, q.value}
	case swapKey:
		return edn.Vector{q.key, edn.Ints{q.old, q.value}}
	case deleteKey:
		return edn.Vector{q.key, history.Absent}
	}
	return edn.Vector{q.key, nil}
}

// answered returns the value recorded for a successful operation.
func (q *keyRequest) answered(found int64) any {
	switch {
	case q.kind != readKey:
		return q.asked()
	case found == 0:
		return edn.Vector{q.key, history.Absent}
	}
	return edn.Vector{q.key, found}
}

// final reads all keys used in the run at every member.
func (w *keyWorkload) final(ctx context.Context) error {
	errs := make([]error, len(w.members))
	var reading sync.WaitGroup
	for i := range w.members {
		reading.Go(func() { errs[i] = w.readAll(ctx, i) })
	}
	reading.Wait()
	return errors.Join(errs...)
}

// readAll reads all keys at one member.
func (w *keyWorkload) readAll(ctx context.Context, node int) error {
	c := w.newClient("final", node, nil)
	for number := range w.keys.used() {
		var forbidden error
		what := fmt.Sprintf("%s does not answer a read of key %d", w.members[node].name, number+1)
		unanswered := eventually(ctx, what, func(ctx context.Context) error {
			done, err := w.do(ctx, c, &key{number: number + 1}, &keyRequest{kind: readKey, node: node}, time.Second)
			if forbidden = err; done || err != nil {
				return nil
			}
			return errors.New("no answer")
		})
		if err := errors.Join(unanswered, forbidden); err != nil {
			return err
		}
	}
	return nil
}

// keyOperationKind is a kind of operation on a key.
type keyOperationKind uint8

const (
	readKey keyOperationKind = iota
	writeKey
	swapKey   // compare-and-set
	deleteKey // has no value
)

// keyRequest is a request to a member of a key-value store. Values are positive.
type keyRequest struct {
	kind  keyOperationKind
	node  int
	key   int64
	old   int64 // value that a compare-and-set expects
	value int64 // to write
}

// errDifferent is returned for a compare-and-set that found another value or none.
var errDifferent = fmt.Errorf("%w: %s: the key has another value, or none", errNotDone, history.Unmet)

// textOf encodes a value as its digits, padded with dots to one of 8 sizes from
// 8 bytes to 1 KiB. The padding makes a store's logs and snapshots grow within a
// short run and exposes truncated values.
func textOf(value int64) string {
	digits := strconv.FormatInt(value, 10)
	return digits + strings.Repeat(".", max(0, 8<<(value%8)-len(digits)))
}

// valueOf decodes a value encoded by textOf.
func valueOf(text string) (int64, error) {
	digits, _, _ := strings.Cut(text, ".")
	value, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || value <= 0 || textOf(value) != text {
		return 0, fmt.Errorf("%w: a value that was never written: %.100q", errInvalidAnswer, text)
	}
	return value, nil
}

// ask sends a request. For a read, found is the value, or 0 if the key does not exist.
func (w *keyWorkload) ask(ctx context.Context, q *keyRequest) (found int64, err error) {
	method, url, value := http.MethodGet, fmt.Sprintf("http://%s/kv/%d", w.addresses[q.node], q.key), ""
	switch q.kind {
	case writeKey:
		method, value = http.MethodPut, textOf(q.value)
	case swapKey:
		method, value = http.MethodPut, textOf(q.value)
		url += "?if=" + textOf(q.old)
	case deleteKey:
		method = http.MethodDelete
	}
	answer, err := send(ctx, w.http, method, url, value)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	if err != nil {
		return 0, err
	}
	return q.understand(answer.StatusCode, string(body))
}

// maxAnswer is the limit for the size of an answer, in bytes. Valid answers are shorter.
const maxAnswer = 10_000

// understand interprets an answer according to the interface.
func (q *keyRequest) understand(status int, body string) (found int64, err error) {
	switch {
	case q.kind == readKey && status == http.StatusOK:
		return valueOf(body)
	case q.kind == readKey && status == http.StatusNotFound:
		return 0, nil
	case q.kind != readKey && status == http.StatusNoContent:
		return 0, nil
	case q.kind == swapKey && status == http.StatusPreconditionFailed:
		return 0, errDifferent
	case status == http.StatusServiceUnavailable:
		return 0, unavailable(body)
	}
	return 0, fmt.Errorf("%w: status %d: %s", errInvalidAnswer, status, body)
}

// unavailable returns the error for an answer with status 503.
func unavailable(body string) error {
	var f struct{ Error, Outcome string }
	if err := json.Unmarshal([]byte(body), &f); err != nil {
		return fmt.Errorf("%w: status 503 without JSON: %w: %q", errInvalidAnswer, err, body)
	}
	switch f.Outcome {
	case "not_done":
		return fmt.Errorf("%w: %s", errNotDone, f.Error)
	case "unknown":
		return errors.New(f.Error)
	}
	return fmt.Errorf("%w: status 503 with the outcome %q", errInvalidAnswer, f.Outcome)
}

// Limits for the keys in use. The time of the history check grows with the
// number of operations on a key, and doubles with each one whose outcome is
// unknown, so a key is replaced after a while.
const (
	keysInUse       = 5
	operationsOfKey = 200
	unknownOfKey    = 10
	// deletionsOfKey is small because all deletions leave the same state, so a
	// witness must contain every one of them.
	deletionsOfKey = 2
)

// keys are the keys used by the clients of a run, numbered from 1. Each is an
// independent register.
type keys struct {
	mu    sync.Mutex
	inUse []*key
	count int64 // keys so far, in use or retired
}

// key is a register. It is protected by keys.mu.
type key struct {
	number     int64
	operations int
	unknown    int   // operations with an unknown outcome
	deletions  int   // requested, done or not
	last       int64 // value last seen or written; 0: none
}

// draw returns a key for the next operation.
func (k *keys) draw(r *rand.Rand) *key {
	k.mu.Lock()
	defer k.mu.Unlock()
	for len(k.inUse) < keysInUse {
		k.inUse = append(k.inUse, k.fresh())
	}
	i := r.IntN(len(k.inUse))
	if one := k.inUse[i]; one.operations >= operationsOfKey || one.unknown >= unknownOfKey {
		k.inUse[i] = k.fresh()
	}
	k.inUse[i].operations++
	return k.inUse[i]
}

func (k *keys) fresh() *key {
	k.count++
	return &key{number: k.count}
}

// used returns the number of keys used so far, which is also the highest key.
func (k *keys) used() int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.count
}
