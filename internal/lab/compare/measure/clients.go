package measure

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/system"
)

// Clients is the work of clients in other languages, at servers that have the List.
type Clients struct {
	Names  []string
	Rounds int
}

// language is a program in sdk/compare. For each line of JSON that it reads,
// it runs a clientPhase, and prints the number of values that it has appended or verified.
type language struct {
	name, interpreter, program string
	callers                    int // that append at once: promises or threads
}

var (
	node   = language{name: "Node", interpreter: "node", program: "clients.js", callers: 1024}
	python = language{name: "Python", interpreter: "python3", program: "clients.py", callers: 64}
)

// ReplayStart is the index at which replays begin. The list starts with the few writes that have shown its servers to be ready.
const ReplayStart = 100

// clientPhase replays so many values from Start, or else appends.
type clientPhase struct {
	Start   int     `json:"start"`
	Replay  int     `json:"replay"`
	Callers int     `json:"callers"`
	Bytes   int     `json:"bytes"`
	Seconds float64 `json:"seconds"`
}

type client struct {
	SystemInfo
	language language
	servers  string // the name of a system
}

// allClients has two clients for each language, with this project's first.
var allClients = []client{
	{SystemInfo{Name: "paxos-node", Ours: true, Server: true, What: "sdk/javascript, and 3 list servers"}, node, "paxos-servers"},
	{SystemInfo{Name: "nats-node", Server: true, What: "@nats-io/jetstream, and 3 NATS servers with `sync_interval: always`"}, node, "nats"},
	{SystemInfo{Name: "paxos-python", Ours: true, Server: true, What: "sdk/python, and 3 list servers"}, python, "paxos-servers"},
	{SystemInfo{Name: "http.client", Server: true, What: "plain requests from Python, and 3 list servers"}, python, "paxos-servers"},
}

// ClientNames returns the names of all clients.
func ClientNames() (names []string) {
	for _, c := range allClients {
		names = append(names, c.Name)
	}
	return names
}

func (c Clients) chosen() []client {
	return slices.DeleteFunc(slices.Clone(allClients), func(x client) bool { return !slices.Contains(c.Names, x.Name) })
}

// runningClient is the process of a client, which lasts for all rounds.
type runningClient struct {
	client
	servers *system.Running
	pid     int
	phases  *json.Encoder
	counts  *json.Decoder
}

// clients adds the samples of all rounds to j.Raw. Each round starts with a different client.
func (j *job) clients(ctx context.Context, running []*system.Running) error {
	chosen := j.Clients.chosen()
	if len(chosen) == 0 {
		return nil
	}
	sdk := filepath.Join(j.Host.Programs, "sdk")
	j.Raw.Systems = nil // the report is about the clients, not their servers
	var all []runningClient
	for _, c := range chosen {
		j.Raw.Systems = append(j.Raw.Systems, c.SystemInfo)
		servers := running[slices.IndexFunc(running, func(r *system.Running) bool { return r.Name == c.servers })]
		leader, err := servers.LeaderAddress(ctx)
		if err != nil {
			return err
		}
		cmd := exec.CommandContext(ctx, c.language.interpreter, filepath.Join(sdk, "compare", c.language.program), c.Name, leader)
		cmd.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(sdk, "python"))
		cmd.Stderr = os.Stderr
		in, inErr := cmd.StdinPipe()
		out, outErr := cmd.StdoutPipe()
		if err := cmp.Or(inErr, outErr, cmd.Start()); err != nil {
			return fmt.Errorf("start %s: %w", c.Name, err)
		}
		defer cmd.Wait()
		defer in.Close() // which ends it
		all = append(all, runningClient{client: c, servers: servers, pid: cmd.Process.Pid, phases: json.NewEncoder(in), counts: json.NewDecoder(out)})
	}
	for round := range j.Clients.Rounds + 1 {
		for i := range all {
			if err := j.clientRound(all[(i+round)%len(all)], round); err != nil {
				return err
			}
		}
	}
	return nil
}

// clientRound runs each load once. Round 0 does not count, because Node compiles its code meanwhile.
func (j *job) clientRound(c runningClient, round int) error {
	for _, l := range []Load{{InFlight: 1}, {InFlight: c.language.callers}, {Op: load.Verify}} {
		l.Language = c.language.name
		l.Payload = j.List.Bytes
		j.progress(fmt.Sprintf("round %d of %d: %s, %s", round, j.Clients.Rounds, c.Name, l))
		p := clientPhase{Start: ReplayStart, Callers: l.InFlight, Bytes: l.Payload, Seconds: j.Phase.Seconds()}
		if l.Op == load.Verify {
			p.Replay = j.List.Entries - ReplayStart
		}
		s, err := c.run(p)
		if err != nil {
			return fmt.Errorf("%s, %s: %w", c.Name, l, err)
		}
		s.Condition = j.Condition.Name
		s.Load = l
		s.Round = round - 1
		s.Rounds = j.Clients.Rounds
		if round > 0 {
			j.Raw.Samples = append(j.Raw.Samples, s)
		}
	}
	return nil
}

// run measures a phase, and waits until the servers are idle again. The CPU time is only the client's.
func (c runningClient) run(p clientPhase) (Sample, error) {
	s := Sample{System: c.Name}
	before, err := preciseCPU(c.pid)
	if err != nil {
		return s, err
	}
	began := time.Now()
	if err := cmp.Or(c.phases.Encode(p), c.counts.Decode(&s.Operations)); err != nil {
		return s, fmt.Errorf("the client has failed: %w", err)
	}
	s.Elapsed = time.Since(began)
	if p.Replay > 0 && s.Operations != uint64(p.Replay) {
		return s, fmt.Errorf("replayed %d values of %d", s.Operations, p.Replay)
	}
	after, err := preciseCPU(c.pid)
	s.All = s.Operations
	s.CPU = after - before
	return s, cmp.Or(err, Settle(c.servers.Processes(), settleMost))
}
