package measure

import (
	"context"
	"fmt"
	"os"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/system"
)

// Bulk is the work on a whole list. In each round, each system has a fresh cluster while no other system runs.
type Bulk struct {
	Systems []string
	Rounds  int
	Appends Load // the open loop beside the tasks of a running cluster
}

// Task is a part of the bulk work.
type Task string

// Tasks of all systems.
const (
	Fill      Task = "fill"       // the system's Go client appends the list
	AfterFill Task = "after-fill" // the appends run beside the background work that the fill has left
	AwaitRest Task = "await-rest" // no load, until that work has ended or restMost has passed
	AtRest    Task = "at-rest"    // only the appends run; missing if that work has not ended
	CatchUp   Task = "catch-up"   // an empty member gets the list
)

// Tasks of the list servers.
const (
	Backup  Task = "backup"
	Copy    Task = "copy" // of the backup file: what the disk allows
	Restore Task = "restore"
	Import  Task = "import"
)

// Timing is the measurement of a Task in one round.
type Timing struct {
	System  string        `json:"system"`
	Task    Task          `json:"task"`
	Elapsed time.Duration `json:"elapsed_ns"`
	// Appends is the number of appends beside the task, and P99 their latency.
	Appends uint64        `json:"appends,omitempty"`
	P99     time.Duration `json:"append_p99_ns,omitempty"`
}

// bulk adds the timings of all rounds to j.Raw.
func (j *job) bulk(ctx context.Context) error {
	for range j.Bulk.Rounds {
		for _, s := range system.Named(j.Bulk.Systems) {
			if err := (bulkRound{job: j, system: s}).run(ctx); err != nil {
				return fmt.Errorf("%s: %w", s.Name, err)
			}
		}
	}
	return nil
}

// bulkRound is one round of one system.
type bulkRound struct {
	*job
	system system.System
}

func (b bulkRound) run(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	go func() { fail(watchFree(ctx, b.Host.Dir)) }()
	r, err := b.system.Start(ctx, b.Host)
	if err != nil {
		return err
	}
	defer r.Close()
	if err := b.timed(Fill, func() error { return b.fill(ctx, r) }); err != nil {
		return err
	}
	if err := b.appendAlone(ctx, r); err != nil {
		return err
	}
	if b.system.Kind != system.Ours {
		return b.catchUp(ctx, r)
	}
	if err := b.backUpAndCatchUp(ctx, r); err != nil {
		return err
	}
	r.Close()
	return b.importList(ctx)
}

// backUpAndCatchUp runs backUpAndRestore and catchUp. The files of the first stay until the second has ended,
// because their removal can stall the machine; see system.Running.WipeFollower.
func (b bulkRound) backUpAndCatchUp(ctx context.Context, r *system.Running) error {
	dir, err := os.MkdirTemp(b.Host.Dir, "backup-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := b.backUpAndRestore(ctx, r, dir); err != nil {
		return err
	}
	return b.catchUp(ctx, r)
}

const (
	// restWindow is how long the replicas must be idle to count as at rest. It spans the pauses of a paced compaction.
	restWindow = 3 * time.Second
	// restMost limits the wait for that. The compaction of some GB takes minutes.
	restMost = 5 * time.Minute
)

// appendAlone measures the appends without another task: right after the fill, and again at rest.
func (b bulkRound) appendAlone(ctx context.Context, r *system.Running) error {
	phase := func() error {
		time.Sleep(b.Phase)
		return nil
	}
	if err := b.besideAppends(ctx, r, AfterFill, phase); err != nil {
		return err
	}
	var rests bool
	err := b.timed(AwaitRest, func() (err error) {
		// A short look, with short phases, also gets a short window.
		rests, err = awaitRest(ctx, r.Replicas, min(restWindow, b.Phase), restMost)
		return err
	})
	if err != nil || !rests {
		return err
	}
	return b.besideAppends(ctx, r, AtRest, phase)
}

// catchUp times the replacement of a follower, and verifies its list. The cluster is unusable afterwards.
func (b bulkRound) catchUp(ctx context.Context, r *system.Running) error {
	server, err := r.WipeFollower(ctx)
	if err != nil {
		return err
	}
	if err := b.besideAppends(ctx, r, CatchUp, func() error { return r.Replace(ctx, server) }); err != nil {
		return err
	}
	b.progress("verifying " + r.Name)
	p := b.List.phase(load.Verify)
	p.Server = server
	if err := r.VerifyAlone(ctx, p); err != nil {
		return fmt.Errorf("verify the list of the new member: %w", err)
	}
	return nil
}

// timed runs a task, and adds its Timing to b.Raw.
func (b bulkRound) timed(task Task, do func() error) error {
	b.progress(fmt.Sprintf("%s: %s", b.system.Name, task))
	began := time.Now()
	if err := do(); err != nil {
		return fmt.Errorf("%s: %w", task, err)
	}
	b.Raw.Timings = append(b.Raw.Timings, Timing{System: b.system.Name, Task: task, Elapsed: time.Since(began)})
	return nil
}

// besideAppends is timed, while the leader gets appends.
func (b bulkRound) besideAppends(ctx context.Context, r *system.Running, task Task, do func() error) error {
	p := load.Phase{Op: load.StartAppends, InFlight: watchedConnections, Rate: b.Bulk.Appends.Rate, Bytes: b.Bulk.Appends.Payload}
	defer r.PreferWriter()()
	if _, err := r.Run(ctx, p, system.Leader); err != nil {
		return err
	}
	if err := b.timed(task, do); err != nil {
		return err
	}
	p.Op = load.StopAppends
	result, err := r.Run(ctx, p, system.Leader)
	timing := &b.Raw.Timings[len(b.Raw.Timings)-1]
	timing.Appends = result.Offered
	timing.P99 = result.P99
	return err
}
