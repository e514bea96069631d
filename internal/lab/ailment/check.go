package ailment

import (
	"context"
	"slices"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
)

const (
	// showsWithin is the time in which an ailment must show.
	showsWithin = 30 * time.Second
	// returnsWithin is the time in which a cured member must be well.
	returnsWithin = 10 * time.Second
	// quietAfter is when the last background write of an idle member has ended.
	quietAfter = 10 * time.Second
)

// place is where a single member is sick.
type place struct {
	name  string
	leads bool
	// spread is by how much two runs with a dead member can differ.
	spread time.Duration
}

var places = []place{
	{name: "leader", leads: true, spread: 400 * time.Millisecond}, // the range of the election timeout, and two heartbeats
	{name: "follower", spread: 4 * testbed.Delay},
}

// Extent selects how much of the table is checked.
type Extent int

const (
	// Whole tries each ailment in all its situations.
	Whole Extent = iota
	// Sample tries each ailment in one situation, which depends on the parts that the members have.
	Sample
)

// Check runs a subtest for each ailment that applies to members with these parts, at the leader, at a follower and on all members.
// It calls setUp in each, in simulated time, with three hosts.
func Check(t *testing.T, extent Extent, has Parts, setUp func(*testing.T, []*Host) Cluster) {
	baselines := map[place]time.Duration{} // not from a subtest, which -run could leave out
	for _, p := range places {
		testbed.Test(t, func(t *testing.T) { baselines[p] = newTrial(t, dead, setUp).underLoad(p) })
	}
	for row, a := range table {
		if !a.appliesTo(has) {
			continue
		}
		chosen := situations(a, baselines)
		if extent == Sample {
			chosen = chosen[(row+int(has))%len(chosen):][:1]
		}
		for _, s := range chosen {
			t.Run(a.Name+"/"+s.name, func(t *testing.T) {
				testbed.Test(t, func(t *testing.T) { s.check(newTrial(t, a, setUp)) })
			})
		}
	}
}

// situation is one way to try an ailment.
type situation struct {
	name  string
	check func(*trial)
}

// situations returns those in which an ailment is checked. baselines has the longest waits with a dead member.
func situations(a Ailment, baselines map[place]time.Duration) (all []situation) {
	for _, p := range places {
		if a.alone != nil {
			all = append(all, situation{p.name, func(r *trial) {
				gap := r.underLoad(p)
				r.t.Logf("longest wait %v; with a dead %s %v", gap, p.name, baselines[p])
				if gap > baselines[p]+p.spread {
					r.t.Error("the sick member costs more than a dead one")
				}
			}})
		}
		if a.oneWrite {
			all = append(all, situation{"idle " + p.name, func(r *trial) { r.withOneWrite(p) }})
		}
	}
	if a.onAll != nil {
		all = append(all, situation{"all", (*trial).onAll})
	}
	return all
}

// underLoad returns the longest wait of a client of the healthy members, from before the ailment until after the return.
func (r *trial) underLoad(p place) time.Duration {
	sick, others := r.choose(p)
	stopLoad := r.load(others)
	time.Sleep(5*appendEvery - time.Millisecond) // so that a client waits from the start of the ailment
	cure := r.inflict(sick)
	r.wantShown(r.ailment.alone, sick)
	if r.ailment.alone.mayFail == 0 {
		r.wantNeeded(others)
		cure()
		r.wantWell()
		return stopLoad()
	}
	gap := stopLoad()
	r.wantSurvival(others)
	cure()
	r.wantWell()
	return gap
}

func (r *trial) withOneWrite(p place) {
	sick, others := r.choose(p)
	time.Sleep(quietAfter)
	cure := r.inflict(sick)
	r.mustAppend(others[0], CheckpointBytes)
	r.wantShown(r.ailment.alone, sick)
	r.wantNeeded(others)
	cure()
	r.wantWell()
}

func (r *trial) onAll() {
	cure := r.inflict(everyone...)
	if r.ailment.onAll == well {
		defer r.load(everyone)()
	}
	r.wantShown(r.ailment.onAll, everyone...)
	cure()
	r.wantWell()
}

// wantNeeded checks that no healthy member can be removed in favour of one that is not ready.
func (r *trial) wantNeeded(healthy []int) {
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	if s, can := r.Cluster.(Shrinker); can && !r.ailment.alone.ready {
		if err := s.RefusesRemoval(ctx, healthy[0], healthy[1]); err != nil {
			r.t.Errorf("the removal of healthy member %d: %v", healthy[1]+1, err)
		}
	}
}

// wantSurvival checks the claim that one more member may fail. If possible, that is the leader.
func (r *trial) wantSurvival(healthy []int) {
	i := max(slices.IndexFunc(healthy, r.Leads), 0)
	r.hosts[healthy[i]].stop()
	r.mustAppend(healthy[1-i], valueBytes)
	r.hosts[healthy[i]].start()
}

// wantShown checks all members at the time limit. No probe comes earlier, because it might start a
// clock, except for the scrape from which an alert must be pending in order to fire in time.
func (r *trial) wantShown(want *signs, sick ...int) {
	limit := time.Now().Add(showsWithin)
	moments := []time.Time{limit}
	if want.alert != nil && want.alert.pending > 0 {
		moments = []time.Time{limit.Add(-want.alert.pending), limit}
	}
	healthy := *well
	healthy.mayFail = want.mayFail
	for _, at := range moments {
		time.Sleep(time.Until(at))
		for member, got := range r.Look() {
			switch {
			case !slices.Contains(sick, member):
				r.compare("healthy", member, got, &healthy)
			case r.ailment.Fatal && r.failed[member].Load():
				r.compare("failed", member, got, down)
			case want == hungDisk && r.loaded && got.Condition == stuck.condition: // the event loop waits for a checkpoint
				r.compare("sick", member, got, stuck)
			default:
				r.compare("sick", member, got, want)
			}
		}
	}
}

func (r *trial) wantWell() {
	time.Sleep(returnsWithin)
	for member, got := range r.Look() {
		r.compare("returned", member, got, well)
		r.mustAppend(member, valueBytes)
		r.wantAcknowledged(member)
	}
}

func (r *trial) compare(state string, member int, got Sight, want *signs) {
	differs := func(sign string, got, want any) {
		if got != want {
			r.t.Errorf("%s member %d: %s is %#v, want %#v", state, member+1, sign, got, want)
		}
	}
	differs("the condition", got.Condition, want.condition)
	if got.Alive != nil {
		differs("/healthz", *got.Alive, want.alive)
	}
	if got.Ready != nil {
		differs("/readyz", *got.Ready, want.ready)
	}
	if got.MayFail != nil {
		differs("may_fail", *got.MayFail, want.mayFail)
	}
	for _, a := range alerts() {
		differs(a.name+" on "+a.series, got.raises(a), a == want.alert)
	}
}
