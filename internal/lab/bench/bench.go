package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/local/cluster"
	"paxos/internal/lab/local/process"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
)

// warmup is how long the load runs before measurement begins.
const warmup = 500 * time.Millisecond

// patience is the time allowed for a measurement in addition to its duration.
const patience = 60 * time.Second

// Options configures Run, RunServers and RunCatchUp.
type Options struct {
	Dir      string           // parent of the temporary directory; default: see TempDir
	InFlight []int            // commands in flight
	Sizes    []int            // payload sizes in bytes
	Duration time.Duration    // per cell
	Rounds   int              // repetitions of all cells; the median is reported
	Clients  int              // for Run: separate client processes; 0: load generated in the leader's process
	Status   *terminal.Status // shows the progress; may be nil
}

// Report is the result of Run.
type Report struct {
	Started time.Time `json:"started"`
	Clients int       `json:"clients"` // 0: load generated in the leader's process
	Seconds float64   `json:"seconds"` // per cell
	Rounds  int       `json:"rounds"`
	Machine Machine   `json:"machine"`
	Cells   []Cell    `json:"cells"`
}

// Run measures every combination of Sizes and InFlight.
func Run(ctx context.Context, o Options) (r Report, err error) {
	r = Report{Started: time.Now(), Clients: o.Clients, Seconds: o.Duration.Seconds(), Rounds: o.Rounds}
	if o.Dir, err = TempDir(o.Dir); err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.Dir)) }()
	if r.Machine, err = probe(o.Dir); err != nil {
		return r, err
	}
	r.Cells, err = medians(o.Rounds, len(o.Sizes)*len(o.InFlight), Cell.PerSecond, func(round, i int) (Cell, error) {
		size, inFlight := o.Sizes[i/len(o.InFlight)], o.InFlight[i%len(o.InFlight)]
		o.Status.Show("round %d of %d: %d in flight, %s", round, o.Rounds, inFlight, terminal.Count(size, "byte", "bytes"))
		return o.measure(ctx, inFlight, size)
	})
	return r, err
}

// medians measures count cells in each round, counted from 1, so that a slow minute of the machine does not affect
// all samples of one cell. For each cell it returns the sample with the median rate; of two middle ones, the slower.
func medians[T any](rounds, count int, rate func(T) float64, measure func(round, i int) (T, error)) ([]T, error) {
	samples := make([][]T, count)
	for round := 1; round <= rounds; round++ {
		for i := range samples {
			cell, err := measure(round, i)
			if err != nil {
				return nil, err
			}
			samples[i] = append(samples[i], cell)
		}
	}
	cells := make([]T, count)
	for i, all := range samples {
		cells[i] = stats.MedianFunc(all, func(a, b T) int { return cmp.Compare(rate(a), rate(b)) })
	}
	return cells, nil
}

// Cell is one measurement.
type Cell struct {
	InFlight int `json:"in_flight"`
	Bytes    int `json:"bytes"`
	Result
	ValuesPerSecond float64 `json:"values_per_second"`
	// CPUSecondsPerMillion is the CPU time of all processes per million values.
	CPUSecondsPerMillion float64 `json:"cpu_seconds_per_million"`
	// Fsyncs is the average number of fdatasyncs per acceptor and 1,000 values.
	Fsyncs float64           `json:"fsyncs_per_thousand"`
	Memory map[string]Memory `json:"memory"` // by role
}

// measure runs one cell on a fresh cluster in a temporary directory.
func (o *Options) measure(ctx context.Context, inFlight, size int) (Cell, error) {
	cell := Cell{InFlight: inFlight, Bytes: size}
	limit := o.Duration + patience
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("not done in %s", limit))
	defer cancel()
	c, err := startRoles(ctx, cluster.Options{Dir: filepath.Join(o.Dir, "cell")})
	if err != nil {
		return cell, err
	}
	defer c.Close()
	stopSampling := SampleUsage(SampleOptions{Processes: c.Living, Every: sampleEvery})
	cell.Result, err = o.load(ctx, c, inFlight, size)
	readings := stopSampling()
	if err != nil {
		return cell, fmt.Errorf("%d in flight, %s: %w", inFlight, terminal.Count(size, "byte", "bytes"), err)
	}
	if err := c.Stop(); err != nil {
		return cell, err
	}
	acceptors, err := c.Stopped(protocol.RoleAcceptor)
	if err != nil {
		return cell, err
	}
	cell.ValuesPerSecond = cell.PerSecond()
	cell.CPUSecondsPerMillion = cpuPerMillion(readings, cell.Result)
	cell.Memory = memoryByRole(readings)
	cell.Fsyncs = float64(acceptors.Fsyncs) / max(float64(acceptors.Length), 1) * 1000
	return cell, os.RemoveAll(c.Dir())
}

// load generates the load of a cell.
func (o *Options) load(ctx context.Context, c roleCluster, inFlight, size int) (Result, error) {
	if o.Clients > 0 {
		return o.loadFromClients(ctx, c, inFlight, size)
	}
	results, err := c.loadFromLeader(ctx, load.Phase{InFlight: inFlight, Bytes: size, Warmup: warmup, Duration: o.Duration})
	if err != nil {
		return Result{}, err
	}
	return results[0], nil
}

// clientReport is the JSON report of a client process.
type clientReport struct {
	Acknowledged uint64  `json:"acknowledged"`
	Seconds      float64 `json:"seconds"`
}

// loadFromClients generates the load in separate client processes, which share the number of
// commands in flight. The result has the sum of their values, and the time of the slowest one.
// Clients do not measure latencies; in a closed loop the mean follows from the rate.
func (o *Options) loadFromClients(ctx context.Context, c roleCluster, inFlight, size int) (sum Result, err error) {
	if _, err := c.startLeader(ctx); err != nil {
		return sum, err
	}
	clients := make([]*process.Process, min(o.Clients, inFlight))
	for i := range clients {
		window := (inFlight + i) / len(clients) // all of them together: inFlight
		clients[i], err = c.Start(protocol.RoleClient, i+1, "--json", "--window", strconv.Itoa(window),
			"--generate-bytes", strconv.Itoa(size), "--generate-seconds", strconv.FormatFloat(o.Duration.Seconds(), 'f', 3, 64))
		if err != nil {
			return sum, err
		}
	}
	for _, p := range clients {
		r, err := reportsOf[clientReport](ctx, c, p, 1)
		if err != nil {
			return sum, err
		}
		sum.Values += r[0].Acknowledged
		sum.Elapsed = max(sum.Elapsed, time.Duration(r[0].Seconds*float64(time.Second)))
	}
	sum.Ended = time.Now()
	return sum, nil
}
