//go:build integration

package torture

import (
	"testing"
	"time"

	"paxos/internal/lab/fault"
	"paxos/internal/lab/testutil/size"
)

func TestListServersSurviveDamage(t *testing.T) {
	t.Parallel()
	o := runOf(t, Append, fault.Damage)
	o.Rounds, o.TimeLimit = size.Pick(1, 2), time.Minute
	if r := passes(t, o); r.Harmless+r.Healed+r.Rebuilt != r.Harm {
		t.Errorf("%d rounds, with the outcomes %+v", r.Harm, r.DamageRounds)
	}
}
