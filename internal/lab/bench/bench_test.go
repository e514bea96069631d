package bench

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/lab/bench/load"
	"paxos/internal/node/submit"
)

func TestALoadIsConfiguredAndReportsInJSON(t *testing.T) {
	const text = `[{"in_flight":64,"bytes":16,"warmup_ns":1000000000,"duration_ns":3000000000},{"in_flight":1,"bytes":8,"commands":5}]`
	var out bytes.Buffer
	var last submit.Phase
	parsed, err := ParseLoad(text, &out)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []load.Phase{{InFlight: 64, Bytes: 16, Warmup: time.Second, Duration: 3 * time.Second}, {InFlight: 1, Bytes: 8, Commands: 5}} {
		p := <-parsed.Phases
		if got := (load.Phase{InFlight: p.InFlight, Bytes: p.PayloadBytes, Warmup: p.Warmup, Duration: p.Duration, Commands: p.Commands}); got != want {
			t.Errorf("phase %+v, want %+v", got, want)
		}
		if n := len(parsed.Payload(p.PayloadBytes)); n != p.PayloadBytes {
			t.Errorf("payload of %d bytes, want %d", n, p.PayloadBytes)
		}
		last = p
	}
	if _, more := <-parsed.Phases; more {
		t.Error("more phases than in the JSON")
	}
	h := new(stats.Histogram)
	h.Add(10*time.Microsecond, 98)
	h.Add(time.Millisecond, 2)
	last.Done(submit.LoadReport{Acked: 100, Elapsed: 2 * time.Second, Latency: h})
	var r Result
	if err := json.Unmarshal(out.Bytes(), &r); err != nil {
		t.Fatal(err)
	}
	if r.PerSecond() != 50 || r.P50 > 11*time.Microsecond || r.P99 < time.Millisecond || r.Max != time.Millisecond || r.Ended.IsZero() {
		t.Errorf("result: %+v", r)
	}
}

func TestALoadWithoutPhasesIsAnError(t *testing.T) {
	for _, text := range []string{"", "[]", "{", "7"} {
		if _, err := ParseLoad(text, io.Discard); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func TestGeneratedPayloadsHaveTheirSize(t *testing.T) {
	for _, size := range []int{1, 16, 1024} {
		next := Generate(size)
		for range 2000 { // the longest pass the end of the pool
			if p, err := next(); err != nil || len(p) != size {
				t.Fatalf("payload of %d bytes, %v; want %d", len(p), err, size)
			}
		}
	}
}

func TestTheMedianIsTheMiddleRoundAndOfTwoTheWorse(t *testing.T) {
	for _, c := range []struct {
		rates []float64
		want  float64
	}{{[]float64{3}, 3}, {[]float64{5, 3}, 3}, {[]float64{9, 1, 5}, 5}, {[]float64{9, 1, 5, 7}, 5}} {
		got, err := medians(len(c.rates), 1, func(r float64) float64 { return r }, func(round, _ int) (float64, error) { return c.rates[round-1], nil })
		if err != nil || got[0] != c.want {
			t.Errorf("of %v: %g, want %g", c.rates, got, c.want)
		}
	}
}

func TestTheMachineIsMeasured(t *testing.T) {
	m, err := probe(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if m.CPUs < 1 || m.FsyncP50 <= 0 || m.FsyncP50Of3 <= 0 || len(m.Datagrams) != 3 {
		t.Errorf("measured %+v", m)
	}
	for _, d := range m.Datagrams {
		if d.PerSecond <= 0 {
			t.Errorf("no datagram of %d bytes was received", d.Bytes)
		}
	}
}

func TestTheTextHasALineForEachCell(t *testing.T) {
	r := Report{Clients: 2, Rounds: 1, Cells: []Cell{
		{InFlight: 1024, Bytes: 64, ValuesPerSecond: 1_234_567, Result: Result{P50: time.Millisecond},
			Memory: map[string]Memory{"learner": {PeakRSS: 50 << 20, PeakAnon: 40 << 20}}},
		{InFlight: 1, Bytes: 16},
	}, Machine: Machine{InMemory: true}}
	var b strings.Builder
	if err := r.WriteText(&b); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"1,234,567", "1.000 ms", "50 (40)", "2 client processes", "nothing was durable"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, b.String())
		}
	}
}
