package bench

import (
	"bufio"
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

	"paxos/internal/bench/load"
	"paxos/internal/httpx/response"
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
	request   string // method and path
	body      string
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
	c, err := startServers(ctx, o.Dir, 3)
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
	body := fmt.Sprintf(`{"value": %s}`, v)
	operations := []operation{
		{what: "append, Go client", call: func(ctx context.Context) error { _, err := c.client.Append(ctx, v); return err }},
		{what: "linearizable read, Go client", call: func(ctx context.Context) error { _, err := c.client.Get(ctx, 0); return err }},
		{what: "append, one HTTP request each", addresses: c.Addresses(), request: "POST /v1/list", body: body},
		{what: "linearizable read, one HTTP request each", addresses: c.Addresses(), request: "GET /v1/list/0"},
		{what: emptyHandler, addresses: []string{empty.Addr}, request: "POST /", body: body},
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
			raw, err := dialRaw(ctx, op.addresses[i%len(op.addresses)], op.request, op.body)
			if err != nil {
				return ServerCell{}, err
			}
			defer raw.conn.Close()
			calls[i] = raw.do
		}
	}
	cpu := make(chan time.Duration)
	go func() {
		time.Sleep(p.Warmup)
		before := c.sample()
		time.Sleep(p.Duration)
		cpu <- c.sample() - before
	}()
	r, err := load.Run(ctx, p, func(ctx context.Context, caller int, _ []byte) error { return calls[caller](ctx) })
	used, n := <-cpu, max(float64(r.Operations), 1)
	return ServerCell{
		What: op.what, Callers: p.InFlight, PerSecond: n / p.Duration.Seconds(),
		P50: r.P50, P99: r.P99, CPUSecondsPerMillion: used.Seconds() / n * 1e6,
	}, err
}

// rawClient repeats one request on a keep-alive connection. It does as little as
// possible: the cost of net/http's client would hide that of the servers.
type rawClient struct {
	conn    net.Conn
	in      *bufio.Reader
	request []byte
}

// dialRaw connects to a server and prepares the request.
func dialRaw(ctx context.Context, address, methodAndPath, body string) (*rawClient, error) {
	var d net.Dialer
	conn, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	_ = conn.SetDeadline(deadline)
	request := fmt.Appendf(nil, "%s HTTP/1.1\r\nHost: %s\r\n", methodAndPath, address)
	if body != "" {
		request = fmt.Appendf(request, "Content-Type: application/json\r\nContent-Length: %d\r\n", len(body))
	}
	request = append(append(request, "\r\n"...), body...)
	return &rawClient{conn, bufio.NewReader(conn), request}, nil
}

// do sends the request and reads the response.
func (p *rawClient) do(context.Context) error {
	if _, err := p.conn.Write(p.request); err != nil {
		return err
	}
	resp, err := response.Read(p.in, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, answer)
	}
	return err
}
