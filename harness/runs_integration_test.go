//go:build integration

package harness

import (
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/size"
)

// With the race detector, which finds nothing in scripts, there is only the first of these runs.
func TestEveryRunEndsWellAndIsJudgedSo(t *testing.T) {
	for _, c := range size.FirstWithRace(1, []struct{ name, script, more, want string }{
		{"plain", "run.sh", "", "learn2: 200 values"},
		{"two acceptors", "run_2acceptor.sh", "", "learn2: 200 values"},
		{"a second acceptor later", "run_1to2acceptor.sh", "", "nothing was learned without a majority"},
		{"a late learner", "run_catch_up.sh", "", "learn3: 200 values"},
		{"kills", "run_kill.sh", "everything learner leader", "kill -9 proposer 2"},
	}) {
		t.Run(c.name, func(t *testing.T) {
			p := newFakeWorkspace(t)
			outer := p.outer("HARNESS_KILL_DOWN=0.1")
			args := append([]string{"../project", "100"}, strings.Fields(c.more)...)
			if out := p.run(filepath.Join(outer, c.script), args...); !strings.Contains(out, c.want) {
				t.Errorf("output without %q:\n%s", c.want, out)
			}
			if out := p.run(filepath.Join(outer, "check_all.sh")); strings.Count(out, "OK  ") < 3 {
				t.Errorf("output of check_all.sh:\n%s", out)
			}
		})
	}
}

// A role that is just starting is briefly a copy of the script, which pkill -f
// does not match. A slow cd prolongs this state.
func TestARoleThatIsJustStartingEndsWithTheRun(t *testing.T) {
	p := newFakeWorkspace(t)
	outer := p.outer()
	p.env = append(p.env, `BASH_FUNC_cd%%=() { sleep 0.5; builtin cd "$@"; }`)
	script := p.write("outer/late.sh", strings.ReplaceAll(p.read("outer/run.sh"), "\nfinish", "\nstart 'learner 3'\nend_roles TERM\nexit $failures"))
	if out, err := p.command(script, "../project", "0").CombinedOutput(); err != nil {
		t.Errorf("in %s: %v\n%s", outer, err, out)
	}
}
