package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"paxos/internal/lab/local/process"
)

// theCluster stands for the cluster file in a command line. Each command gets one with another order, and a short timeout.
const theCluster = "CLUSTER"

// outcome is how a command has ended.
type outcome struct {
	line   string
	err    error // nil after exit code 0
	stdout []byte
}

func (c *outcome) ok() bool { return c.err == nil }

// run runs a command of paxos. If it still runs after a random moment, meanwhile is called, unless that is nil.
// A command that fails in an orderly way causes no error.
func (o *operator) run(ctx context.Context, r *rand.Rand, meanwhile func(*process.Process), args ...string) (outcome, error) {
	return o.runWatched(ctx, r, args, func(p *process.Process) error {
		if meanwhile != nil {
			select {
			case <-p.Done():
			case <-time.After(drawMoment(r)):
				meanwhile(p)
			}
		}
		return nil
	})
}

// runWatched is run with a function that is called as soon as the command has started.
func (o *operator) runWatched(ctx context.Context, r *rand.Rand, args []string, watch func(*process.Process) error) (c outcome, err error) {
	if at := slices.Index(args, theCluster); at >= 0 {
		args = slices.Concat(args, []string{"--timeout", "3"}) // a removal is refused after 2 s
		if args[at], err = o.clusterFile(addressesOf(shuffled(r, o.machines()))); err != nil {
			return c, err
		}
		defer os.Remove(args[at])
	}
	c.line = strings.ReplaceAll("paxos "+strings.Join(args, " "), filepath.Dir(o.dir)+"/", "")
	o.log.Print(c.line)
	spec := process.Spec{Name: c.line, Binary: o.options.Binary, Args: args, Within: o.within, Log: o.newPath("stderr"), Output: o.newPath("stdout")}
	p, err := o.own.Start(spec)
	if err != nil {
		return c, err
	}
	ctx, cancel := context.WithTimeout(ctx, finalPatience)
	defer cancel()
	defer context.AfterFunc(ctx, p.Kill)()
	if err := watch(p); err != nil {
		return c, err
	}
	c.err = p.Err()
	p.ExpectExit()
	if ctx.Err() != nil {
		return c, fmt.Errorf("%s did not end: %w", c.line, context.Cause(ctx))
	}
	if c.ok() {
		o.counts.Succeeded++
	} else {
		o.counts.Failed++
	}
	o.log.Printf("exit code %d%s", p.ExitCode(), p.LogTail())
	c.stdout, err = os.ReadFile(spec.Output)
	return c, errors.Join(err, crashed(c.err), os.Remove(spec.Log), os.Remove(spec.Output))
}

// drawMoment returns a time within a command. Most take a few milliseconds, and some much longer.
func drawMoment(r *rand.Rand) time.Duration {
	return time.Duration(r.Int64N(int64(20 * time.Millisecond << r.IntN(5))))
}

// crashMember kills a random home, if the supervisor will start it again.
func (o *operator) crashMember(r *rand.Rand) {
	if m := pick(r, o.homes...); m.takeBack == nil && o.running(m) {
		o.log.Printf("%s crashes", m.name)
		o.process(m).Kill()
	}
}

// must runs a command, and returns an error if it fails.
func (o *operator) must(ctx context.Context, r *rand.Rand, args ...string) error {
	c, err := o.run(ctx, r, nil, args...)
	return errors.Join(err, c.err)
}

// mustRefuse runs a command that is a mistake.
func (o *operator) mustRefuse(ctx context.Context, r *rand.Rand, args ...string) error {
	c, err := o.run(ctx, r, nil, args...)
	if err == nil && c.ok() {
		return fmt.Errorf("%w: %s", errNotRefused, c.line)
	}
	return err
}

// fumble runs a command once, twice, with an interruption, or while a member crashes. It returns the last outcome.
func (o *operator) fumble(ctx context.Context, r *rand.Rand, args ...string) (outcome, error) {
	if o.power != nil && (args[0] == "repair" || args[0] == "restore") {
		isPatient := func(m *machine) bool { return m.stopped && slices.Contains(args, o.store(m)) }
		if i := slices.IndexFunc(o.homes, isPatient); i >= 0 {
			return o.runAndCut(ctx, r, i, args)
		}
	}
	var stopped error
	interrupt := func(p *process.Process) {
		o.counts.Interrupted++
		if r.IntN(2) == 0 {
			p.Kill()
		}
		stopped = crashed(p.Stop())
	}
	crashMember := func(*process.Process) { o.crashMember(r) }
	c, err := o.run(ctx, r, pick(r, nil, nil, interrupt, interrupt, crashMember), args...)
	if err = errors.Join(err, stopped); err != nil || r.IntN(2) == 0 {
		return c, err
	}
	return o.run(ctx, r, nil, args...)
}

// runAndCut runs a command on the store of home i, which is stopped. The power fails
// right after the command, or during it. In that case the command runs again.
func (o *operator) runAndCut(ctx context.Context, r *rand.Rand, i int, args []string) (outcome, error) {
	var interrupted bool
	c, err := o.runWatched(ctx, r, args, func(p *process.Process) error {
		err := errors.Join(o.disks.awaitFlushes(ctx, i, 1+r.IntN(repairFlushes), p), o.cutPower([]int{i}, p))
		o.log.Printf("%s has lost power", o.homes[i].name)
		interrupted = p.ExitCode() < 0
		return err
	})
	if err != nil || !interrupted {
		return c, err
	}
	o.counts.Interrupted++
	o.power.InRepairs++
	return o.run(ctx, r, nil, args...)
}

// change is fumble for a command that can affect the members. If a majority has worked before the command,
// one must work after it, under the same faults. confirmed reports that o.view is from after the command.
func (o *operator) change(ctx context.Context, r *rand.Rand, args ...string) (c outcome, confirmed bool, err error) {
	before := o.refresh(ctx)
	if violation(before) != nil {
		return c, false, before
	}
	if c, err = o.fumble(ctx, r, args...); err != nil {
		return c, false, err
	}
	if before != nil || !o.steady() {
		err = o.refresh(ctx)
		return c, err == nil, violation(err)
	}
	if err := o.awaitMajority(ctx, o.refresh); err != nil {
		return c, false, fmt.Errorf("after %s: %w", c.line, err)
	}
	return c, true, nil
}

// awaitMajority calls refresh until it succeeds. The caller knows that a majority must work.
func (o *operator) awaitMajority(ctx context.Context, refresh func(context.Context) error) error {
	err := persist(ctx, refresh)
	if err != nil && violation(err) == nil {
		return fmt.Errorf("%w, with the faults %v: %w", errLostMajority, o.schedule.faults(), err)
	}
	return err
}

// persist is retry that ends at a violation.
func persist(ctx context.Context, try func(context.Context) error) error {
	var broken error
	err := retry(ctx, func(ctx context.Context) error {
		err := try(ctx)
		if broken = violation(err); broken != nil {
			return nil
		}
		return err
	})
	return errors.Join(broken, err)
}
