package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/torture/report"
	"paxos/internal/sys/system"
)

// startPatience is the timeout for the members to start.
const startPatience = 2 * time.Minute

// run is the state of one run.
type run struct {
	Options
	plan plan
	world
	network  *servers.Network
	recorder *history.Recorder
	result   Result
	phase    atomic.Value // string
	checks   []checked
}

// Run builds a cluster, runs clients and nemeses against it, heals all faults,
// reads the final state, checks everything and writes the run's folder. The
// error is non-nil if the run could not be completed; failed checks are reported
// in the result. Run never leaves a process, network or mount behind.
func Run(ctx context.Context, o Options) (Result, error) {
	r := &run{Options: o}
	var err error
	if r.plan, err = r.Options.plan(); err != nil {
		return r.result, err
	}
	if r.Dir, err = makeFolder(o.Dir); err != nil {
		return r.result, err
	}
	r.result.Dir = r.Dir
	defer r.close()
	if err := r.build(); err != nil {
		return r.result, err
	}
	defer r.reportProgress(ctx)()
	err = r.carryOut(ctx)
	return r.result, r.conclude(ctx, err)
}

// close removes what build has created. The disks go last, after the processes that use them.
func (r *run) close() {
	if r.operator != nil {
		r.operator.close()
	}
	if r.fleet != nil {
		r.workload.close()
		r.fleet.Close()
	}
	if r.network != nil {
		r.network.Close()
	}
	if r.disks != nil {
		r.disks.close()
	}
}

// build creates the network, cluster, disks and clients without starting them.
func (r *run) build() (err error) {
	if r.plan.network {
		count := len(membersOf(r.Workload, r.Nodes))
		machines := count
		if r.operated() {
			machines += extraMachines
		}
		if r.network, err = servers.NewNetwork(machines); err != nil {
			return err
		}
		r.links = newLinks(r.network, count, r.Workload == Roles)
	}
	r.recorder = history.NewRecorder(time.Now())
	switch dir := r.path(clusterFolder); r.Workload {
	case Roles:
		r.workload, err = newRoleWorkload(dir, &r.Options, r.network, r.recorder)
	case KV:
		r.workload, err = newKeyWorkload(dir, &r.Options, r.network, r.recorder)
	default:
		r.servers, err = newServerWorkload(dir, &r.Options, r.network, r.recorder)
		r.workload = r.servers
	}
	if err != nil {
		return err
	}
	r.fleet = r.workload.processes()
	r.supervisor = newSupervisor(r.fleet)
	if r.Workload == KV {
		r.supervisor.fullCodes = programFullCodes
	}
	r.schedule = newSchedule(&r.world, r.plan.kinds, r.Interval, r.random(streamNemesis), r.recorder)
	if r.plan.disks {
		if err := r.buildDisks(); err != nil {
			return err
		}
	}
	if r.operated() {
		if r.operator, err = newOperator(r); err != nil {
			return err
		}
	}
	if r.power != nil && !r.power.DirectWrites {
		if err = r.fleet.HideDirectIO(); err == nil && r.operator != nil {
			err = r.operator.own.HideDirectIO()
		}
		if err != nil {
			return err
		}
	}
	return r.writeJSON(report.ConfigFile, r.settings())
}

// buildDisks puts each member's store on a disk of its own. The members take turns at the file systems.
func (r *run) buildDisks() (err error) {
	choices := []string{tmpfs}
	fileSystems := make([]string, len(r.fleet.members))
	if r.cutsPower() {
		if choices, err = loopFileSystems(); err != nil {
			return err
		}
	}
	for i := range fileSystems {
		fileSystems[i] = choices[(r.Seed+uint64(i))%uint64(len(choices))]
	}
	if r.disks, err = newDisks(r.path(disksFolder), fileSystems...); err != nil {
		return err
	}
	if r.cutsPower() {
		r.power = &PowerCuts{FileSystems: fileSystems, DirectWrites: writesDirectly(r.Seed) && r.disks.loops[0].reportsAlignment()}
		r.result.PowerCuts = r.power
	}
	for i, m := range r.fleet.members {
		if err := r.disks.linkStore(i, m.spec.Store); err != nil {
			return err
		}
	}
	return nil
}

// random returns a separate random stream for each purpose, so that draws for
// one do not affect the others.
func (r *run) random(stream uint64) *rand.Rand { return rand.New(rand.NewPCG(r.Seed, stream)) }

// Random streams.
const (
	streamNemesis  = 1
	streamProbes   = 2
	streamFounding = 3
	streamClients  = 100
	streamPace     = 1000
)

// carryOut executes the run, from the first start of the cluster to its shutdown. The error
// is a *checked if a check failed; any other error means that the run could not continue.
func (r *run) carryOut(ctx context.Context) error {
	r.phase.Store("starting")
	if r.operator != nil {
		r.result.OperatorCounts = &r.operator.counts
		if err := r.operator.found(ctx, r.random(streamFounding)); violation(err) != nil {
			return r.check(checkOperator, fmt.Errorf("found the cluster: %w", err))
		} else if err != nil {
			return err
		}
	}
	if err := r.supervisor.restartEnded(); err != nil {
		return err
	}
	if err := r.awaitFounding(ctx); err != nil {
		return err
	}
	if r.started != nil {
		r.started(r.fleet)
	}
	if err := r.attack(ctx); err != nil {
		return err
	}
	r.phase.Store("stopping")
	// A member that is still starting has no signal handler yet: the request to
	// stop would kill it.
	err := within(ctx, r.workload.started)
	r.workload.close() // a server waits for connections that have not sent a request yet
	if err == nil {
		err = r.fleet.Stop()
	}
	return r.check(checkShutdown, err)
}

// awaitFounding waits until the members, which were just started, accept commands. The nemesis power interrupts
// that start, unless the operator has completed it, or the members are programs, which get --init only once.
func (r *run) awaitFounding(ctx context.Context) error {
	if r.power == nil || r.operator != nil || r.Workload == KV {
		return within(ctx, r.workload.ready)
	}
	if err := r.cutFounding(ctx, r.random(streamFounding)); err != nil {
		return err
	}
	err := r.supervisor.restartEnded()
	if err == nil {
		err = within(ctx, r.workload.ready)
	}
	if err == nil && r.servers != nil { // the next cut expects a store on each server
		err = r.servers.awaitVoters(ctx)
	}
	return r.check(checkFounding, err)
}

// within calls wait with a timeout of startPatience.
func within(ctx context.Context, wait func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, startPatience, fmt.Errorf("not ready within %s", startPatience))
	defer cancel()
	return wait(ctx)
}

// attack runs clients and nemeses. An error in any background goroutine cancels it.
func (r *run) attack(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	supervising, endSupervising := context.WithCancel(ctx)
	var supervisor sync.WaitGroup
	supervisor.Go(func() {
		if err := r.supervisor.run(supervising); err != nil {
			fail(&checked{checkProcesses, err})
		}
	})
	stopClients := r.startClients(ctx, fail)
	if err := r.attackAndHeal(ctx, stopClients); err != nil {
		fail(err) // stop waiting for answers
	}
	stopClients()
	endSupervising()
	supervisor.Wait()
	r.result.DiskEnds, r.result.DamageRounds = r.supervisor.diskEnds(), r.outcomes
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return errors.Join(r.check(checkAnswers, nil), r.check(checkProcesses, nil))
}

// attackAndHeal runs the nemeses, heals all faults and reads the final state.
func (r *run) attackAndHeal(ctx context.Context, stopClients func()) error {
	r.phase.Store("running")
	for {
		if err := r.schedule.run(ctx, r.TimeLimit, r.Rounds); err != nil {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if r.prolong == nil || !r.prolong(r) {
			break
		}
	}
	for _, k := range r.plan.kinds {
		if k.round != nil {
			r.checks = append(r.checks, checked{k.check, nil})
		}
	}
	r.phase.Store("healing")
	if err := errors.Join(r.schedule.heal(), r.supervisor.restartEnded()); err != nil {
		return err
	}
	if err := r.check(checkAvailable, r.available(ctx)); err != nil {
		return err
	}
	r.phase.Store("reading what is there in the end")
	stopClients()
	return r.check(checkFinal, r.workload.final(ctx))
}

// startClients runs the clients, each at its own pace, until ctx ends or stop is
// called, which waits for their current operations. An error of a client is passed to fail.
func (r *run) startClients(ctx context.Context, fail func(error)) (stop func()) {
	running, cancel := context.WithCancel(ctx)
	var clients sync.WaitGroup
	for i := range r.Concurrency {
		c, pace := r.workload.client(i+1, r.random(streamClients+uint64(i))), r.random(streamPace+uint64(i))
		clients.Go(func() {
			for ; running.Err() == nil; system.Sleep(running, stagger(r.Rate, r.Concurrency, pace)) {
				if _, err := c.one(ctx); err != nil {
					fail(&checked{checkAnswers, err})
					return
				}
			}
		})
	}
	return func() {
		cancel()
		clients.Wait()
	}
}

// healPatience is the timeout for the first append after all faults are healed. The
// target is 2 s, and the result has the measured time; slow or busy machines need more.
const healPatience = time.Minute

// available measures the time until an append succeeds.
func (r *run) available(ctx context.Context) (err error) {
	began := time.Now()
	ctx, cancel := context.WithTimeoutCause(ctx, healPatience, fmt.Errorf("all was healed, but no append was done within %s", healPatience))
	defer cancel()
	var first sync.Once
	var probing sync.WaitGroup
	for _, probe := range r.workload.probes(r.random(streamProbes)) {
		probing.Go(func() {
			if untilDone(ctx, probe) {
				first.Do(func() { r.result.UnavailableSeconds = time.Since(began).Seconds() })
				cancel()
			}
		})
	}
	probing.Wait()
	first.Do(func() { // no probe has succeeded
		r.result.UnavailableSeconds, err = time.Since(began).Seconds(), context.Cause(ctx)
	})
	return err
}

// untilDone runs operations of a client until one succeeds or ctx ends.
func untilDone(ctx context.Context, c client) bool {
	for ctx.Err() == nil {
		done, err := c.one(ctx)
		if done || err != nil {
			return done
		}
		system.Sleep(ctx, 10*time.Millisecond)
	}
	return false
}

// Progress describes a run at one moment.
type Progress struct {
	Phase   string         // current phase
	Elapsed time.Duration  // since the start of the run
	Counts  history.Counts // client operations so far
	Active  []string       // active nemeses
}

// reportEvery is the interval between progress reports.
const reportEvery = 200 * time.Millisecond

// reportProgress calls r.Progress periodically until stop is called.
func (r *run) reportProgress(ctx context.Context) (stop func()) {
	if r.Progress == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var telling sync.WaitGroup
	began := time.Now()
	telling.Go(func() {
		for ctx.Err() == nil {
			phase, _ := r.phase.Load().(string)
			active, _ := r.schedule.names.Load().([]string)
			r.Progress(Progress{Phase: phase, Elapsed: time.Since(began), Counts: r.recorder.Counts(), Active: active})
			system.Sleep(ctx, reportEvery)
		}
	})
	return func() {
		cancel()
		telling.Wait()
	}
}
