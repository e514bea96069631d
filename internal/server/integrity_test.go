package server

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/node"
	"paxos/internal/node/meter"
	"paxos/storage"
)

func TestTheStatusHasTheIntegrityOfTheStore(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		for want, integrity := range map[string]meter.Integrity{
			`{"recovering":false,"damaged":0,"repairs":0,"needs_operator":false}`: {},
			`{"recovering":true,"damaged":2,"repairs":3,"scrubbed_at":"2001-02-03T04:05:06Z","problem":"rot","needs_operator":true}`: {
				Recovering: true, Damaged: 2, Repairs: 3, ScrubbedAt: time.Date(2001, 2, 3, 4, 5, 6, 0, time.UTC), Problem: "rot", NeedsOperator: true,
			},
		} {
			e := newFakeEngine()
			e.Integrity = integrity
			f := newTestServer(t, e, Options{})
			var got struct{ Integrity json.RawMessage }
			must(t, json.Unmarshal([]byte(f.get("/v1/status")), &got))
			f.equal(string(got.Integrity), want)
		}
	})
}

// The problem is named only if it can be the reason why there is no leader, and only to a client with the token.
func TestReadinessNamesTheProblemOfTheStore(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const problem = "the store has a problem"
		for integrity, named := range map[meter.Integrity]bool{
			{Problem: problem, Recovering: true}:    true,
			{Problem: problem, NeedsOperator: true}: true,
			{Problem: problem, Damaged: 1}:          false,
		} {
			e := newFakeEngine()
			e.Integrity = integrity
			f := newTestServer(t, e, Options{Token: "secret"})
			if code, _, answer := f.call("GET", "/readyz", ""); (code == 503) != integrity.Recovering || (answer == "ok") == integrity.Recovering || strings.Contains(answer, problem) {
				t.Errorf("%+v, with a leader: %d %s", integrity, code, answer)
			}
			e.SetLeader(0)
			for header, want := range map[string]bool{"Authorization: Bearer secret": named, "Authorization: Bearer wrong": false} {
				if code, _, answer := f.call("GET", "/readyz", "", header); code != 503 || strings.Contains(answer, `"`+problem+`"`) != want {
					t.Errorf("%+v, %s: %d %s", integrity, header, code, answer)
				}
			}
		}
	})
}

// withoutFirstChunk is an engine whose first chunk is damaged, and has no intact copy.
type withoutFirstChunk struct{ *fakeEngine }

func (e withoutFirstChunk) Chunk(n uint64) ([]byte, error) {
	if n == 0 {
		return nil, &storage.Damage{Part: storage.Part{Kind: storage.PartChunk}, Err: fmt.Errorf("read chunk 0: %w", storage.ErrCorrupt)}
	}
	return e.fakeEngine.Chunk(n)
}

func TestOnlyReadsOfADamagedChunkFail(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		fill(t, e, 3000)
		e.Checkpoint()
		f := newTestServer(t, e, Options{Engine: withoutFirstChunk{e}})
		for _, path := range []string{"/v1/list", "/v1/list/1023", "/v1/list?at=5,2000"} {
			if h := f.fails("GET", path, "", 503, "damaged", "not_done", "chunk 0"); h.Get("Retry-After") == "" {
				t.Errorf("%s: no Retry-After", path)
			}
		}
		f.equal(f.get("/v1/list/1024"), `{"index": 1024, "value": 1024}`)
		f.post("/v1/list", `{"value": 1}`)
	})
}

func TestARebuiltServerIsReadyOnceItVotes(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := &changingEngine{fakeEngine: newFakeEngine()}
		e.Integrity.RebuiltAt = time.Now()
		f := newTestServer(t, e.fakeEngine, Options{Engine: e})
		for i, step := range []struct{ voter, changing, ready bool }{{false, false, false}, {true, true, false}, {true, false, true}, {true, true, true}} {
			e.voter.Store(step.voter)
			e.changing.Store(step.changing)
			if code, _, answer := f.call("GET", "/readyz", ""); (code == 200) != step.ready {
				t.Errorf("step %d: %d %s", i, code, answer)
			}
		}
	})
}

type changingEngine struct {
	*fakeEngine
	voter, changing atomic.Bool
}

func (e *changingEngine) Figures() (node.Figures, bool) {
	f, known := e.fakeEngine.Figures()
	f.Self.Voter = e.voter.Load()
	f.Changing = e.changing.Load()
	return f, known
}
