package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/history"
	"paxos/internal/servers"
	"paxos/internal/torture/report"
)

// startPatience is the timeout for the members to start.
const startPatience = 2 * time.Minute

// run is the state of one run.
type run struct {
	Options
	plan     plan
	world    world
	network  *servers.Network
	workload workload
	recorder *history.Recorder
	schedule *schedule
	counters counters
	result   Result
	phase    atomic.Value // string
	checks   []checked
	cleanUp  []func() // in reverse order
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

func (r *run) close() {
	for _, f := range slices.Backward(r.cleanUp) {
		f()
	}
}

func (r *run) atEnd(f func()) { r.cleanUp = append(r.cleanUp, f) }

// build creates the network, cluster, disks and clients without starting them.
func (r *run) build() (err error) {
	all := membersOf(r.Workload, r.Nodes)
	if r.plan.network {
		if err := r.buildNetwork(len(all)); err != nil {
			return err
		}
	}
	r.recorder = history.NewRecorder(time.Now())
	if err := r.buildCluster(); err != nil {
		return err
	}
	r.world.supervisor = newSupervisor(r.world.fleet)
	r.schedule = newSchedule(&r.world, r.plan.kinds, r.Interval, r.random(streamNemesis), r.recorder)
	if r.Workload == KV {
		r.world.supervisor.fullCodes = programFullCodes
	}
	if r.plan.disks {
		if err := r.buildDisks(all); err != nil {
			return err
		}
	}
	return r.writeJSON(report.ConfigFile, r.settings())
}

func (r *run) buildNetwork(count int) (err error) {
	if r.network, err = servers.NewNetwork(count); err != nil {
		return err
	}
	r.atEnd(r.network.Close)
	r.world.links = newLinks(r.network, count, r.Workload == Roles)
	if r.Workload != Roles {
		return nil
	}
	return r.network.AllowMulticast()
}

// membersOf returns the members of a workload's cluster.
func membersOf(workload string, nodes int) []member {
	switch workload {
	case Roles:
		return roleMembers(nodes)
	case KV:
		return programMembers(nodes)
	}
	return serverMembers(nodes)
}

// buildCluster creates the members and clients of the run's workload.
func (r *run) buildCluster() error {
	dir, o := r.path(clusterFolder), &r.Options
	var clients func() (workload, error)
	switch r.Workload {
	case Roles:
		f, err := newRoleFleet(dir, o, r.network)
		if err != nil {
			return err
		}
		r.world.fleet, clients = f, func() (workload, error) { return newRoleWorkload(f, r.network, o, r.recorder, &r.counters) }
	case KV:
		f, err := newProgramFleet(dir, o, r.network)
		if err != nil {
			return err
		}
		r.world.fleet, clients = f, func() (workload, error) {
			return &keyWorkload{fleet: f, recorder: r.recorder, counters: &r.counters}, nil
		}
	default:
		f, err := newServerFleet(dir, o, r.network)
		if err != nil {
			return err
		}
		r.world.fleet, clients = f, func() (workload, error) { return newServerWorkload(f, r.network, o, r.recorder, &r.counters) }
	}
	r.atEnd(r.world.fleet.close)
	w, err := clients()
	if err == nil {
		r.workload = w
		r.atEnd(w.close)
	}
	return err
}

func (r *run) buildDisks(all []member) (err error) {
	if r.world.disks, err = newDisks(r.path(disksFolder), all); err != nil {
		return err
	}
	// Run after the processes that use the disks have exited.
	r.cleanUp = slices.Insert(r.cleanUp, 0, r.world.disks.close)
	for i := range all {
		if err := r.world.disks.linkStore(i, r.world.fleet.store(i)); err != nil {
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
	streamNemesis = 1
	streamProbes  = 2
	streamClients = 100
	streamPace    = 1000
)

// carryOut executes the run, from the first start of the cluster to its shutdown. The error
// is a *checked if a check failed; any other error means that the run could not continue.
func (r *run) carryOut(ctx context.Context) error {
	r.setPhase("starting")
	if err := r.world.supervisor.restartEnded(); err != nil {
		return err
	}
	if err := within(ctx, r.world.fleet.ready); err != nil {
		return err
	}
	if r.started != nil {
		r.started(r.world.fleet)
	}
	if err := r.attack(ctx); err != nil {
		return err
	}
	r.setPhase("stopping")
	// A member that is still starting has no signal handler yet: the request to
	// stop would kill it.
	err := within(ctx, r.world.fleet.started)
	r.workload.close() // a server waits for connections that have not sent a request yet
	if err == nil {
		err = r.world.fleet.stop()
	}
	return r.check(checkShutdown, err)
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
	keeping, endKeeping := context.WithCancel(ctx)
	kept := make(chan struct{})
	go func() {
		defer close(kept)
		if err := r.world.supervisor.run(keeping); err != nil {
			fail(&checked{checkProcesses, err})
		}
	}()
	crowd := startClients(ctx, r.clients(), func(err error) { fail(&checked{checkAnswers, err}) })
	err := r.attackAndHeal(ctx, crowd)
	if err != nil {
		fail(err) // stop waiting for answers
	}
	crowd.wait()
	endKeeping()
	<-kept
	r.result.DiskEnds = r.world.supervisor.diskEnds()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return errors.Join(r.check(checkAnswers, nil), r.check(checkProcesses, nil))
}

// attackAndHeal runs the nemeses, heals all faults and reads the final state.
func (r *run) attackAndHeal(ctx context.Context, crowd *runningClients) error {
	r.setPhase("running")
	limited, cancel := context.WithTimeout(ctx, r.TimeLimit)
	defer cancel()
	if err := r.schedule.run(limited); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	r.setPhase("healing")
	if err := errors.Join(r.schedule.heal(), r.world.supervisor.restartEnded()); err != nil {
		return err
	}
	if err := r.check(checkAvailable, r.available(ctx)); err != nil {
		return err
	}
	r.setPhase("reading what is there in the end")
	crowd.wait()
	return r.check(checkFinal, r.workload.final(ctx))
}

// clients returns the clients of the run, each with its own pace.
func (r *run) clients() []pacedClient {
	all := make([]pacedClient, r.Concurrency)
	for i := range all {
		pace := r.random(streamPace + uint64(i))
		all[i].client = r.workload.client(i+1, r.random(streamClients+uint64(i)))
		all[i].pace = func() time.Duration { return stagger(r.Rate, r.Concurrency, pace) }
	}
	return all
}

// healPatience is the timeout for the first append after all faults are healed. The
// target is 2 s, and the result has the measured time; slow or busy machines need more.
const healPatience = time.Minute

// available measures the time until an append succeeds.
func (r *run) available(ctx context.Context) error {
	began := time.Now()
	ctx, cancel := context.WithTimeoutCause(ctx, healPatience, fmt.Errorf("all was healed, but no append was done within %s", healPatience))
	defer cancel()
	done := make(chan time.Duration, 1)
	var probing sync.WaitGroup
	for _, probe := range r.workload.probes(r.random(streamProbes)) {
		probing.Go(func() {
			if untilDone(ctx, probe) {
				select {
				case done <- time.Since(began):
				default:
				}
				cancel()
			}
		})
	}
	probing.Wait()
	select {
	case took := <-done:
		r.result.UnavailableSeconds = took.Seconds()
		return nil
	default:
		r.result.UnavailableSeconds = time.Since(began).Seconds()
		return context.Cause(ctx)
	}
}

// untilDone runs operations of a client until one succeeds or ctx ends.
func untilDone(ctx context.Context, c client) bool {
	for ctx.Err() == nil {
		done, err := c.one(ctx)
		if done || err != nil {
			return done
		}
		sleep(ctx, 10*time.Millisecond)
	}
	return false
}

// Progress describes a run at one moment.
type Progress struct {
	Phase          string        // current phase
	Elapsed        time.Duration // since the start of the run
	OK, Fail, Info int64         // client operations so far
	Active         []string      // active nemeses
}

// reportEvery is the interval between progress reports.
const reportEvery = 200 * time.Millisecond

func (r *run) setPhase(phase string) { r.phase.Store(phase) }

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
			r.Progress(Progress{
				Phase: phase, Elapsed: time.Since(began), Active: active,
				OK: r.counters.ok.Load(), Fail: r.counters.fail.Load(), Info: r.counters.info.Load(),
			})
			sleep(ctx, reportEvery)
		}
	})
	return func() {
		cancel()
		telling.Wait()
	}
}
