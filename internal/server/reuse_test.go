package server

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"paxos/internal/lab/testbed"
)

// sloppyAppend is a request whose numbers may be used already, with its answer. No other request has its values.
type sloppyAppend struct {
	Client   uint64 `json:"client"`
	Seq      int    `json:"seq"`
	Values   []int  `json:"values"`
	Atomic   bool   `json:"atomic,omitempty"`
	IfLength *int   `json:"if_length,omitempty"`

	text   string // the request and the answer
	answer struct {
		Indexes []int
		Error   failure
	}
}

func (a *sloppyAppend) send(f *testServer) {
	body, err := json.Marshal(a)
	must(f.t, err)
	_, _, answer := f.call("POST", "/v1/list", string(body))
	must(f.t, json.Unmarshal([]byte(answer), &a.answer))
	a.text = fmt.Sprintf("%s got %s", body, answer)
}

// check compares the answer with the final list.
func (a *sloppyAppend) check(t *testing.T, list []int) {
	var at []int
	for i, value := range list {
		if slices.Contains(a.Values, value) {
			at = append(at, i)
		}
	}
	switch e := a.answer.Error; {
	case e.Outcome == notDone && len(at) > 0,
		e.Code == "" && !slices.Equal(at, a.answer.Indexes),
		a.Atomic && len(at) > 0 && len(at) != len(a.Values),
		a.IfLength != nil && len(at) > 0 && at[0] != *a.IfLength:
		t.Errorf("%s, but its values are at %v", a.text, at)
	case e.Code == codeCondition && (a.IfLength == nil || *a.IfLength == int(*e.Length)):
		t.Errorf("%s, which is the failure of another request", a.text)
	case e.Outcome == unknown && !strings.Contains(e.Message, "was used"):
		t.Errorf("%s from a healthy cluster", a.text)
	}
}

func (f *testServer) newSession() uint64 {
	var opened struct{ Client uint64 }
	must(f.t, json.Unmarshal([]byte(f.post("/v1/sessions", "{}")), &opened))
	return opened.Client
}

func (f *testServer) integers() []int {
	var page struct{ Values []int }
	must(f.t, json.Unmarshal([]byte(f.get("/v1/list")), &page))
	return page.Values
}

func TestOutcomesAreTrueForWritersThatReuseNumbers(t *testing.T) {
	for seed := range uint64(3) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			testbed.Test(t, func(t *testing.T) { reuseNumbers(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func reuseNumbers(t *testing.T, rng *rand.Rand) {
	const sessions, requests, mostValues = 60, 5, 3
	servers := startCluster(t, 3, clusterOptions{}).servers
	var all []*sloppyAppend
	for range sessions {
		client := servers[0].newSession()
		length := len(servers[0].integers())
		var writers sync.WaitGroup
		for i := range requests {
			a := &sloppyAppend{Client: client, Seq: 1 + rng.IntN(min(i+1, 2)), Atomic: rng.IntN(3) > 0}
			for v := range 1 + rng.IntN(mostValues) {
				a.Values = append(a.Values, len(all)*mostValues+v)
			}
			if a.Atomic && rng.IntN(3) > 0 {
				a.IfLength = new(length + rng.IntN(3))
			}
			all = append(all, a)
			s := servers[rng.IntN(len(servers))]
			writers.Go(func() { a.send(s.testServer) })
			if rng.IntN(3) == 0 { // otherwise the next request races with this one
				writers.Wait()
			}
		}
		writers.Wait()
		// A refused request must not take effect when the session goes on, either.
		for seq := 2; seq <= mostValues+1; seq++ {
			a := &sloppyAppend{Client: client, Seq: seq, Values: []int{len(all) * mostValues}}
			all = append(all, a)
			a.send(servers[0].testServer)
		}
	}
	list := servers[0].integers()
	seen := map[string]bool{}
	for _, a := range all {
		a.check(t, list)
		seen[a.answer.Error.Code] = true
	}
	for _, code := range []string{"", codeCondition, "conflict", "out_of_turn", "timeout"} {
		if !seen[code] {
			t.Errorf("no answer had the code %q", code)
		}
	}
}

func TestOnlyARetryGetsAFailedConditionAgain(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := soleServer(t, clusterOptions{})
		client := f.newSession()
		for _, c := range []struct{ fields, want string }{
			{`"seq": 1, "value": 1, "if_length": 7`, `the length of the list was 0"`},
			{`"seq": 1, "value": 1, "if_length": 7`, "seq 1 is used up"},
			{`"seq": 1, "value": 1, "if_length": 0`, `"conflict"`},
			{`"seq": 1, "values": [1, 2]`, `"conflict"`},
			{`"seq": 2, "value": 2`, `"index": 0`},
			{`"seq": 1, "values": [1, 2], "if_length": 7`, `"conflict"`},
			{`"seq": 3, "value": 3, "if_length": 7`, codeCondition},
			{`"seq": 3, "value": 3`, `"conflict"`},
			{`"seq": 2, "values": [2, 3], "if_length": 7`, `"conflict"`},
		} {
			_, _, answer := f.call("POST", "/v1/list", fmt.Sprintf(`{"client": %d, %s}`, client, c.fields))
			if !strings.Contains(answer, c.want) {
				t.Errorf("%s: %s, want %s", c.fields, answer, c.want)
			}
		}
	})
}
