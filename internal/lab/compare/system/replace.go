package system

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/replica"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/local/servers"
)

// pollEvery is the time between two questions to a cluster that replaces a member.
const pollEvery = 50 * time.Millisecond

// lossTime passes before a lost server is replaced, and does not count. JetStream may first have to
// elect a leader for its metadata, and etcd changes no member until the others have been connected for 5 s.
const lossTime = 10 * time.Second

// members is what differs between systems when a server is replaced. Servers are numbered from 1.
type members interface {
	// store returns the directory with all data of a server.
	store(server int) string
	// replace starts an empty server in the place of a lost one, as the system's manual prescribes.
	replace(ctx context.Context, lost, leader int) (*process.Process, error)
	// progress is that of replica.Member, or an error unless the server is a full member.
	progress(ctx context.Context, server int) (uint64, error)
}

// WipeFollower kills a follower of a system that keeps a list, removes its data, and returns its number.
func (r *Running) WipeFollower(ctx context.Context) (server int, err error) {
	if server, err = r.server(ctx, Follower); err != nil {
		return 0, err
	}
	r.Replicas[server-1].Kill()
	// The removal comes before the pause. A virtual machine may return the memory of the cached files
	// to its hypervisor in the next seconds, and then stalls repeatedly.
	err = os.RemoveAll(r.members.store(server))
	time.Sleep(lossTime)
	return server, err
}

// Replace starts an empty server in the place of a wiped one, and waits until it has caught up.
func (r *Running) Replace(ctx context.Context, server int) error {
	leader, err := r.server(ctx, Leader)
	if err != nil {
		return err
	}
	p, err := r.members.replace(ctx, server, leader)
	if err != nil {
		return err
	}
	r.Replicas[server-1] = p
	// Appends continue, so the goal is what the leader had at the previous question.
	goal, err := r.members.progress(ctx, leader)
	if err != nil {
		return err
	}
	return r.retry(ctx, func() error {
		reached, err := r.members.progress(ctx, server)
		if err == nil && reached < goal {
			err = fmt.Errorf("server %d is at %d of %d", server, reached, goal)
		}
		if newer, err := r.members.progress(ctx, leader); err == nil {
			goal = newer
		}
		return err
	})
}

// retry repeats an attempt until it succeeds, ctx ends, or a process exits.
func (r *Running) retry(ctx context.Context, attempt func() error) error {
	for {
		err := attempt()
		if err == nil {
			return nil
		}
		if fatal := cmp.Or(context.Cause(ctx), r.Check()); fatal != nil {
			return errors.Join(fatal, err)
		}
		time.Sleep(pollEvery)
	}
}

// VerifyAlone runs a phase of load.Verify at p.Server. It first kills the other servers, so that they cannot supply any value.
func (r *Running) VerifyAlone(ctx context.Context, p load.Phase) error {
	// A new member of etcd needs the others before it serves clients.
	if err := r.waitReadable(ctx, p); err != nil {
		return err
	}
	for i, other := range r.Replicas {
		if i+1 != p.Server {
			other.Kill()
		}
	}
	// A new replica of JetStream leaves reads to the others for some seconds.
	if err := r.waitReadable(ctx, p); err != nil {
		return err
	}
	_, err := r.loaders[0].Run(ctx, p)
	return err
}

// waitReadable waits until a phase of load.Verify succeeds for its first value.
func (r *Running) waitReadable(ctx context.Context, p load.Phase) error {
	ctx, cancel := context.WithTimeout(ctx, startPatience)
	defer cancel()
	p.Entries = 1
	p.Duration = 0
	return r.retry(ctx, func() error {
		_, err := r.loaders[0].Run(ctx, p)
		return err
	})
}

// listMembers are the list servers.
type listMembers struct{ *servers.Cluster }

func (m listMembers) store(server int) string { return m.DataDir(server) }

func (m listMembers) replace(_ context.Context, lost, _ int) (*process.Process, error) {
	spec := m.Spec(lost, "--auto-rebuild")
	spec.Init = nil // it is not a founder
	return m.Set.Start(spec)
}

func (m listMembers) progress(ctx context.Context, server int) (uint64, error) {
	status, err := m.Status(ctx, server)
	if err == nil && !status.Votes() {
		err = fmt.Errorf("server %d does not vote", server)
	}
	return status.Length, err
}

// peerMembers are servers whose drivers implement replica.Member.
type peerMembers struct {
	running *Running
	host    Host
	spec    replica.Spec
	servers []loader // shared with Running.leader
}

func (m peerMembers) store(server int) string { return m.running.childDir(m.servers[server-1].process) }

func (m peerMembers) replace(ctx context.Context, lost, leader int) (*process.Process, error) {
	r := m.running
	if err := r.retry(ctx, func() error { return m.servers[leader-1].Replace(ctx, lost) }); err != nil {
		return nil, fmt.Errorf("change the members: %w", err)
	}
	spec := m.spec
	spec.ID = lost
	spec.Replacement = true
	p, err := r.child(m.host, r.programs[0], spec)
	if err != nil {
		return nil, err
	}
	ready, cancel := context.WithTimeout(ctx, startPatience)
	defer cancel()
	found, err := r.connect(ready, p)
	if err != nil {
		return nil, err
	}
	m.servers[lost-1] = found[0]
	return p, nil
}

func (m peerMembers) progress(ctx context.Context, server int) (uint64, error) {
	return m.servers[server-1].Progress(ctx)
}
