//go:build integration

package torture

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/sys/terminal"
)

func operatorRun(t *testing.T, workload string) Options {
	t.Helper()
	o := runOf(t, workload, operatorName, "kill")
	o.Rate = 100
	o.Interval = 50 * time.Millisecond
	o.TimeLimit = time.Minute
	o.Rounds = 3
	o.loopback = true
	return o
}

func TestClustersSurviveTheOperator(t *testing.T) {
	t.Parallel()
	for _, workload := range []string{Append, KV} {
		t.Run(workload, func(t *testing.T) {
			t.Parallel()
			o := operatorRun(t, workload)
			if workload == KV {
				var err error
				o.Program, err = build("./kvnode")
				ok(t, err)
			}
			passesWith(t, o, func(r *run) bool {
				return r.recorder.Counts()[history.OK] > 0 && r.result.Succeeded > 0 && r.result.Failed > 0
			})
		})
	}
}

func TestTheOperatorNamesTheProgramThatItNeeds(t *testing.T) {
	o := operatorRun(t, KV)
	o.Program = "/bin/false"
	if _, err := Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), "needs kvnode") {
		t.Error(err)
	}
}

// foundedOperator returns the operator of a running cluster without clients. A shell runs prelude before each command of paxos.
func foundedOperator(t *testing.T, prelude string) *operator {
	t.Helper()
	r := &run{Options: operatorRun(t, Append)}
	script := filepath.Join(t.TempDir(), "paxos")
	// A child writes the script: while this process had it open, no other test could fork safely (ETXTBSY).
	text := fmt.Sprintf("#!/bin/sh\n%s\nexec %s \"$@\"\n", prelude, terminal.ShellWords(r.Binary))
	ok(t, exec.Command("sh", "-c", `printf %s "$1" > "$0" && chmod +x "$0"`, script, text).Run())
	r.Binary = script
	_, err := makeFolder(r.Dir)
	ok(t, err)
	t.Cleanup(r.close)
	ok(t, r.build())
	ok(t, r.operator.found(t.Context(), seeded(1)))
	for _, m := range r.operator.homes { // no supervisor runs, so no member may crash
		r.operator.borrow(m)
	}
	return r.operator
}

// breaks repeats a task, which draws what it does, until it fails. It must do so with the given rule.
func breaks(t *testing.T, want error, task func() error) {
	t.Helper()
	var err error
	for try := 0; try < 50 && err == nil; try++ {
		err = task()
	}
	if !errors.Is(err, want) {
		t.Errorf("%v, want %q", err, want)
	}
}

func TestTheOperatorNoticesCommandsThatOnlyClaimSuccess(t *testing.T) {
	t.Parallel()
	o := foundedOperator(t, `case "$1 $2" in
"member remove"|"member replace") set -- member list "$3" --json;;
trim*|retention*|leader*|repair*|restore*|export*) exit 0;;
version*) kill -ABRT $$;;
esac`)
	ctx := t.Context()
	r := seeded(1)
	m := o.homes[0]
	breaks(t, errFalseSuccess, func() error { return o.remove(ctx, r) })
	breaks(t, errFalseSuccess, func() error { return o.transfer(ctx, r) })
	breaks(t, errFalseSuccess, func() error { return o.setRetention(ctx, r) })
	breaks(t, errFalseSuccess, func() error { return o.repair(ctx, r, m, m, "repair", "rebuild", o.store(m)) })
	breaks(t, errLostValue, func() error { return o.export(ctx, r) })
	breaks(t, errCrashed, func() error { return o.must(ctx, r, "version") })
	breaks(t, errNotRefused, func() error { return o.repairFromWrongSource(ctx, r) })
}

func TestTheOperatorNoticesALostMajority(t *testing.T) {
	t.Parallel()
	o := foundedOperator(t, "")
	ok(t, o.stop(o.homes[2]))
	ok(t, retry(t.Context(), o.refresh))
	o.mayLeave[o.homes[1].address] = true
	_, err := o.run(t.Context(), seeded(1), nil, "member", "remove", theCluster, o.storeID(o.homes[1]).String(), "--force")
	ok(t, err)
	soon, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if err := o.awaitMajority(soon, o.refresh); !errors.Is(err, errLostMajority) {
		t.Error(err)
	}
}
