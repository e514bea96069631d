package torture

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/verify/history"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/server/value"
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
	text := fmt.Sprintf("#!/bin/sh\n%s\nexec %s \"$@\"\n", prelude, r.Binary)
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

func TestTheOperatorComparesAnswersWithWhatItKnows(t *testing.T) {
	one := listclient.Member{ID: 1, Address: "a"}
	two := listclient.Member{ID: 2, Address: "b"}
	o := &operator{
		world:    new(world),
		http:     http.DefaultClient,
		front:    &front{requested: 1},
		list:     []int64{0, 1, 2, 3},
		view:     listclient.Membership{Members: []listclient.Member{one, two}},
		metadata: map[protocol.NodeID]string{1: "new"},
	}
	answering := func(text string) *machine {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, text) }))
		t.Cleanup(s.Close)
		return &machine{address: s.Listener.Addr().String()}
	}
	read := func(indexes ...int64) error {
		return o.checkEntries(len(o.list), func(yield func(listclient.Entry, error) bool) {
			for _, i := range indexes {
				if !yield(listclient.Entry{Index: uint64(i), Value: value.Int(i)}, nil) {
					return
				}
			}
		})
	}
	o.spare = answering(`{"applied": 5, "covered": 4}`)
	added := memberChange{has: func(x listclient.Member) bool { return x == two }}
	ctx := t.Context()
	for want, cases := range map[error]map[string]error{
		nil: {
			"the same list":       o.observe(ctx, answering("0\n1\n2\n3\n")),
			"a read after a trim": read(1, 2, 3, 4),
			"an added member":     added.check(o.view.Members, o.view.Members, nil),
		},
		errLostValue: {
			"a shorter list":          o.observe(ctx, answering("0\n1\n")),
			"a read that begins late": read(2, 3),
			"a read with a gap":       read(1, 3),
			"a read that ends early":  read(1, 2),
			"old metadata":            o.checkMetadata(ctx, answering(`{"read": {"1": "old"}}`)),
		},
		errSplit: {
			"another list":  o.observe(ctx, answering("0\n7\n2\n3\n")),
			"another value": o.checkValue(2, value.Int(7)),
		},
		errLostMember: {"a member that vanishes": o.setView(listclient.Membership{Members: []listclient.Member{one}})},
		errFalseSuccess: {
			"a member that was only printed": added.check(o.view.Members, []listclient.Member{one}, nil),
			"an old image":                   o.takeImage(ctx, seeded(1)),
		},
		errInvalidAnswer: {
			"a missing value in a copy": expectValues(nil, []value.Value{value.Int(1)}),
			"another value in a copy":   expectValues([]value.Value{value.Int(2)}, []value.Value{value.Int(1)}),
		},
		errNotRefused: {"no error in a copy": expectError(nil, os.ErrNotExist)},
	} {
		for name, got := range cases {
			if !errors.Is(got, want) {
				t.Errorf("%s: %v, want %v", name, got, want)
			}
		}
	}
}
