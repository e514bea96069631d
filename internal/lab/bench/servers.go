package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/local/servers"
	"paxos/internal/sys/httpx"
	"paxos/server/value"
)

// ServerReport is the result of RunServers.
type ServerReport struct {
	Started time.Time    `json:"started"`
	Seconds float64      `json:"seconds"` // per phase
	Rounds  int          `json:"rounds"`
	Bytes   int          `json:"bytes"`
	Machine Machine      `json:"machine"`
	Cells   []ServerCell `json:"cells"`
	// PeakAnon is the peak anonymous memory of each server, in bytes.
	PeakAnon []int64 `json:"peak_anon"`
}

// ServerCell is the measurement of one kind of operation with one number of callers.
type ServerCell struct {
	What      string        `json:"what"`
	Callers   int           `json:"callers"`
	PerSecond float64       `json:"per_second"`
	P50       time.Duration `json:"p50_ns"`
	P99       time.Duration `json:"p99_ns"`
	// CPUSecondsPerMillion is the CPU time of the servers per million operations.
	CPUSecondsPerMillion float64 `json:"cpu_seconds_per_million"`
}

// emptyHandler is the kind of operation with which the others are compared.
const emptyHandler = "empty HTTP handler"

// operation is what all callers of a phase repeat: a call of the Go client, or
// else a request. Each caller sends it on its own connection to one of the addresses.
type operation struct {
	what      string
	call      func(context.Context) error
	addresses []string
	method    string
	path      string
	body      []byte
}

// RunServers measures three list servers on loopback, each in its own process, with values of the given
// size. The phases alternate on one cluster, so that a slow minute of the machine affects all of them.
func RunServers(ctx context.Context, o Options, size int) (r ServerReport, err error) {
	r = ServerReport{Started: time.Now(), Seconds: o.Duration.Seconds(), Rounds: o.Rounds, Bytes: size}
	if o.Dir, err = TempDir(o.Dir); err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.Dir)) }()
	if r.Machine, err = probe(o.Dir); err != nil {
		return r, err
	}
	c, err := startServers(ctx, servers.Options{Dir: o.Dir}, 3)
	if err != nil {
		return r, err
	}
	defer c.Close()
	empty, err := startEmpty()
	if err != nil {
		return r, err
	}
	defer empty.Close()

	v := value.String(strings.Repeat("x", size))
	body := fmt.Appendf(nil, `{"value": %s}`, v)
	operations := []operation{
		{what: "append, Go client", call: func(ctx context.Context) error { _, err := c.client.Append(ctx, v); return err }},
		{what: "linearizable read, Go client", call: func(ctx context.Context) error { _, err := c.client.Get(ctx, 0); return err }},
		{what: "append, one HTTP request each", addresses: c.Addresses(), method: http.MethodPost, path: "/v1/list", body: body},
		{what: "linearizable read, one HTTP request each", addresses: c.Addresses(), method: http.MethodGet, path: "/v1/list/0"},
		{what: emptyHandler, addresses: []string{empty.Addr}, method: http.MethodPost, path: "/", body: body},
	}
	rate := func(c ServerCell) float64 { return c.PerSecond }
	r.Cells, err = medians(o.Rounds, len(o.InFlight)*len(operations), rate, func(round, i int) (ServerCell, error) {
		op, callers := operations[i%len(operations)], o.InFlight[i/len(operations)]
		o.Status.Show("round %d of %d: %s, %d callers, %d bytes", round, o.Rounds, op.what, callers, size)
		cell, err := c.phase(ctx, op, load.Phase{InFlight: callers, Warmup: warmup, Duration: o.Duration})
		if err != nil {
			err = fmt.Errorf("%s, %d at once: %w", op.what, callers, err)
		}
		return cell, err
	})
	if err != nil {
		return r, err
	}
	r.PeakAnon = c.peaks
	return r, c.Stop()
}

// startEmpty starts a handler that reads the body and responds with two bytes: the upper
// limit of net/http. It has an advantage over the servers, because it runs in this process.
func startEmpty() (*http.Server, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	s := &http.Server{Addr: l.Addr().String(), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = io.WriteString(w, "{}")
	})}
	go func() { _ = s.Serve(l) }()
	return s, nil
}

// phase measures an operation that concurrent callers repeat. Operations
// that end during the warm-up or after the phase's duration do not count.
func (c *listCluster) phase(ctx context.Context, op operation, p load.Phase) (ServerCell, error) {
	ctx, cancel := context.WithTimeout(ctx, p.Limit())
	defer cancel()
	calls := slices.Repeat([]func(context.Context) error{op.call}, p.InFlight)
	if op.call == nil {
		for i := range calls {
			conn, err := httpx.DialRaw(ctx, op.addresses[i%len(op.addresses)])
			if err != nil {
				return ServerCell{}, err
			}
			defer conn.Close()
			calls[i] = func(ctx context.Context) error {
				_, err := conn.Do(ctx, op.method, op.path, op.body)
				return err
			}
		}
	}
	stopSampling := SampleUsage(SampleOptions{Processes: c.Living, Every: sampleEvery})
	measured, err := load.Run(ctx, p, func(ctx context.Context, caller int, _ []byte) error { return calls[caller](ctx) })
	r := resultOf(measured)
	readings := stopSampling()
	c.notePeaks(readings)
	return ServerCell{
		What: op.what, Callers: p.InFlight, PerSecond: max(float64(r.Values), 1) / p.Duration.Seconds(),
		P50: r.P50, P99: r.P99, CPUSecondsPerMillion: cpuPerMillion(readings, r),
	}, err
}
