package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"paxos/internal/sys/system"
)

// Ailment makes a machine of a Site half dead.
type Ailment struct {
	Name string
	// LowSpace is set if the volume is below its reserve, but not full. That may last until the product asks for space.
	LowSpace bool
	Cure     func()
}

var sickness = event{name: "ailment", weight: 4, do: (*lifecycle).sicken}

// takeOver is how long the others get to go on without a sick server.
const takeOver = 5 * time.Second

// sicken gives a host an ailment. If nothing else is wrong, a majority of the others must accept values.
func (l *lifecycle) sicken(ctx context.Context, r *rand.Rand) error {
	h := l.drawHost(r)
	if h.cramped {
		return nil
	}
	others := filter(l.deployed(), func(other *host) bool { return other != h })
	whole := l.era != "" && !l.round.outage && len(l.round.hurt) == 0 && len(l.examine(ctx).ailing) == 0
	h.cure()
	h.ailment = l.site.Afflict(h.name, r)
	l.log.Printf("%s is sick: %s", h.name, h.ailment.Name)
	l.round.outage = true
	if !whole || len(others) < 2 {
		return nil
	}
	if err := l.pass(ctx, takeOver); err != nil {
		return err
	}
	if err := errors.Join(l.appendAt(ctx, others)...); err != nil {
		return fmt.Errorf("%w by %s (%s): %w", errLostMajority, h.name, h.ailment.Name, err)
	}
	return nil
}

func (h *host) cure() {
	if h.ailment.Cure != nil {
		h.ailment.Cure()
	}
	h.ailment = Ailment{}
}

func (h *host) lowOnSpace() bool { return h.ailment.LowSpace }

// cureMost ends all ailments, but often leaves the volumes that are low on space. A founding may need every server.
func (l *lifecycle) cureMost(r *rand.Rand) {
	for _, h := range l.hosts {
		if l.era == "" || !h.deployed || !h.lowOnSpace() || r.IntN(3) == 0 {
			h.cure()
		}
	}
}

// kill cuts the power. A sick disk may not have synced a value whose other copies the operator has destroyed.
func (l *lifecycle) kill(m *machine) error {
	sick := slices.ContainsFunc(l.hosts, func(h *host) bool { return h.machine == m && h.ailment.Cure != nil })
	if sick && l.round.healthy() == nil {
		return l.tamper(func() error { return l.operator.kill(m) })
	}
	return l.operator.kill(m)
}

// staysMember finds out the outcome of a removal that has failed. It may take effect when all are well.
func (l *lifecycle) staysMember(ctx context.Context, h *host) bool {
	for _, other := range l.hosts {
		other.cure()
	}
	system.Sleep(ctx, standstill)
	return !slices.ContainsFunc(l.survey(ctx), func(s serving) bool { return !s.hasMember(h) })
}

// shrink tries to remove a member, sick or not. The product may refuse that.
func (l *lifecycle) shrink(ctx context.Context, r *rand.Rand) error {
	h := l.drawHost(r)
	others := filter(l.deployed(), func(other *host) bool { return other != h })
	x, found := memberAt(l.view, h.address)
	if !found || len(others) < 2 {
		return nil
	}
	if err := l.command(ctx, r, others, "member", "remove", theCluster, x.ID.String()); violation(err) != nil {
		return err
	} else if err != nil && l.staysMember(ctx, h) {
		return nil
	}
	for _, other := range others {
		other.listed = addressesOf(others)
	}
	l.round.voters = slices.Clone(others)
	h.sound = false
	h.cure()
	return l.retire(h)
}
