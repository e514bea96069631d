package system

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"paxos/internal/lab/compare/replica"
	"paxos/internal/lab/local/process"
	"paxos/internal/sys/system"
)

// startPatience is the time limit for a system to accept
// load, after its start or after the loss of its leader.
const startPatience = 60 * time.Second

// Running is a running system. Its methods are not safe for concurrent use.
type Running struct {
	System
	dir string
	// Replicas are the processes of the replicas.
	Replicas  []*process.Process
	clients   []*process.Process
	sets      []*process.Set // all processes; the first set has those started by child
	remotes   []*replica.Remote
	loaders   []loader                                        // processes that can generate load
	leader    func(context.Context) (*process.Process, error) // finds the leader; nil: the ready loader
	members   members                                         // of a system that keeps a list
	addresses []string                                        // at which the servers take clients
	// ClusterFile is the cluster file of the list servers, and empty for other systems.
	ClusterFile string
}

// loader is a process that generates load on request.
type loader struct {
	*replica.Remote
	process *process.Process
}

// Start starts a system and waits until it accepts load. The caller must call Close.
func (s System) Start(ctx context.Context, h Host) (_ *Running, err error) {
	r := &Running{System: s, dir: filepath.Join(h.Dir, s.Name), sets: []*process.Set{process.NewSet()}}
	defer func() {
		if err != nil {
			err = fmt.Errorf("start %s: %w", s.Name, err)
			r.Close()
		}
	}()
	ctx, cancel := context.WithTimeoutCause(ctx, startPatience, fmt.Errorf("not ready within %s", startPatience))
	defer cancel()
	if err := os.Mkdir(r.dir, 0o755); err != nil {
		return nil, err
	}
	if err := s.start(ctx, r, h); err != nil {
		return nil, err
	}
	for { // a system can know its leader before it accepts operations
		_, err := r.Run(ctx, one, Leader)
		if err == nil {
			return r, nil
		}
		if ctx.Err() != nil || r.Check() != nil {
			return nil, err
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// child starts a process that runs a replica or a client.
func (r *Running) child(h Host, program string, spec replica.Spec) (*process.Process, error) {
	name := fmt.Sprintf("%s-%d", spec.System, spec.ID)
	spec.Dir = filepath.Join(r.dir, name)
	if err := os.Mkdir(spec.Dir, 0o755); err != nil {
		return nil, err
	}
	text, err := json.Marshal(spec)
	if err != nil {
		return nil, err
	}
	return r.sets[0].Start(process.Spec{
		Name: name, Binary: filepath.Join(h.Programs, program), Args: []string{string(text)}, Log: filepath.Join(r.dir, name+".log"),
	})
}

// childDir returns the directory of a child.
func (r *Running) childDir(p *process.Process) string { return filepath.Join(r.dir, p.String()) }

// loads connects to children that generate load.
func (r *Running) loads(ctx context.Context, all ...*process.Process) error {
	found, err := r.connect(ctx, all...)
	r.loaders = append(r.loaders, found...)
	return err
}

// connect connects to children.
func (r *Running) connect(ctx context.Context, all ...*process.Process) (found []loader, err error) {
	for _, p := range all {
		remote, err := replica.Dial(ctx, r.childDir(p))
		if err != nil {
			return nil, errors.Join(err, r.Check())
		}
		found = append(found, loader{remote, p})
		r.remotes = append(r.remotes, remote)
	}
	return found, nil
}

// loader waits for a process that can generate load.
func (r *Running) loader(ctx context.Context) (loader, error) { return r.ready(ctx, r.loaders) }

// ready waits until one of the given children can generate load.
func (r *Running) ready(ctx context.Context, all []loader) (loader, error) {
	for {
		for _, l := range all {
			if ready, err := l.Ready(ctx); err == nil && ready {
				return l, nil
			}
		}
		if err := r.Check(); err != nil {
			return loader{}, err
		}
		if err := system.Sleep(ctx, 5*time.Millisecond); err != nil {
			return loader{}, fmt.Errorf("wait for a leader of %s: %w", r.Name, err)
		}
	}
}

// Processes returns all processes: those of the replicas, and those that only generate load.
func (r *Running) Processes() []*process.Process { return slices.Concat(r.Replicas, r.clients) }

// Check reports a process that exited without a request to stop.
func (r *Running) Check() error {
	for _, set := range r.sets {
		if err := set.Check(); err != nil {
			return fmt.Errorf("%s: %w", r.Name, err)
		}
	}
	return nil
}

// Close kills all running processes and removes the directory. It may be called repeatedly.
func (r *Running) Close() {
	for _, remote := range r.remotes {
		remote.Close()
	}
	for _, set := range r.sets {
		set.Close()
	}
	_ = os.RemoveAll(r.dir) // the parent directory is removed later, which reports errors
}
