package bench

import (
	crand "crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/node/submit"
)

// Result is the measurement of a phase, as `paxos bench` and a proposer print it.
type Result struct {
	Values  uint64        `json:"values"`
	Elapsed time.Duration `json:"elapsed_ns"`
	P50     time.Duration `json:"p50_ns,omitempty"` // latency percentiles
	P99     time.Duration `json:"p99_ns,omitempty"`
	P999    time.Duration `json:"p999_ns,omitempty"`
	Max     time.Duration `json:"max_ns,omitempty"`
	Ended   time.Time     `json:"ended"`
}

// PerSecond returns the number of values acknowledged per second.
func (r Result) PerSecond() float64 {
	if r.Elapsed <= 0 {
		return 0
	}
	return float64(r.Values) / r.Elapsed.Seconds()
}

// ParseLoad parses a JSON array of phases as the load of a proposer's
// process. After each phase, a Result is written to out as one line of JSON.
func ParseLoad(text string, out io.Writer) (*submit.Load, error) {
	var phases []load.Phase
	if err := json.Unmarshal([]byte(text), &phases); err != nil {
		return nil, fmt.Errorf("phases of load: %w", err)
	}
	if len(phases) == 0 {
		return nil, errors.New("phases of load: there are none")
	}
	queue := make(chan submit.Phase, len(phases))
	results := json.NewEncoder(out)
	for _, p := range phases {
		queue <- submit.Phase{InFlight: p.InFlight, PayloadBytes: p.Bytes, Warmup: p.Warmup, Duration: p.Duration, Commands: p.Commands, Done: func(r submit.LoadReport) {
			_ = results.Encode(resultOf(load.NewResult(r.Elapsed, r.Latency, r.All)))
		}}
	}
	close(queue)
	return &submit.Load{Phases: queue, Payload: newPool().next, Seed: rand.Uint64()}, nil
}

// resultOf converts the measurement of a phase that has just ended.
func resultOf(r load.Result) Result {
	return Result{Values: r.Operations, Elapsed: r.Elapsed, P50: r.P50, P99: r.P99, P999: r.P999, Max: r.Max, Ended: time.Now()}
}

// pool provides payloads cut from a buffer of random bytes.
type pool struct {
	bytes [1 << 20]byte
	at    int
}

func newPool() *pool {
	p := new(pool)
	crand.Read(p.bytes[:]) // never fails
	return p
}

// next returns the next n bytes. At the end of the buffer it restarts at a
// random offset, so that payloads differ from those of the previous pass.
func (p *pool) next(n int) []byte {
	if p.at+n > len(p.bytes) {
		p.at = rand.IntN(64)
	}
	p.at += n
	return p.bytes[p.at-n : p.at]
}

// Generate returns an endless source of random payloads for a client that generates its own load.
func Generate(size int) func() ([]byte, error) {
	payloads := newPool()
	return func() ([]byte, error) { return payloads.next(size), nil }
}
