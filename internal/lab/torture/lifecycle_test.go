package torture

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/local/process"
	"paxos/server/listclient"
)

// brokenSite is a Site on which every command fails without a message.
type brokenSite struct{ Site }

func (brokenSite) AddMachine(string, string, func(string) string) Volume       { return nil }
func (brokenSite) Freeze()                                                     {}
func (brokenSite) Kill(_ process.Spec, stop func())                            { stop() }
func (brokenSite) Run(context.Context, process.Spec, io.Writer, io.Writer) int { return 1 }

// threeVoters returns the operator of a cluster that was whole a moment ago.
func threeVoters(t *testing.T) *lifecycle {
	t.Chdir(t.TempDir())
	l, err := newLifecycle(brokenSite{}, seeded(1), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.own.Close)
	l.deployment = manifest
	l.round.voters = l.hosts[:3]
	for _, h := range l.round.voters {
		l.deploy(h, addressesOf(l.round.voters), l.founding)
	}
	return l
}

func TestOnlyTheOperatorMayDeleteTheLastCopyOfAValue(t *testing.T) {
	l := threeVoters(t)
	file := func(host int) string { return filepath.Join(l.hosts[host].name, "file") }
	l.ledger.held = []int64{firstValue, firstValue + 1}
	for host, v := range []int64{firstValue, firstValue + 1, firstValue + 1} {
		if err := os.WriteFile(file(host), []byte(padded(v, paddedBytes)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(l.tamper(func() error { return os.Remove(file(0)) }), os.Remove(file(1)), l.audit()); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.Remove(file(2)), l.audit()); !errors.Is(err, errLastCopy) {
		t.Errorf("without any copy: %v", err)
	}
}

func TestTheOperatorJudgesAStandstill(t *testing.T) {
	l := threeVoters(t)
	one, two := l.hosts[0], l.hosts[1]
	l.round.hurt = []*host{two}
	l.round.acked = []int64{2}
	main := serving{host: one, founding: "a", list: []int64{1, 2}, view: listclient.Membership{Members: []listclient.Member{{Address: two.address}}}}
	beside := func(founding string, list ...int64) error {
		return l.round.checkOneList(condition{serving: []serving{main, {host: two, founding: founding, list: list}}})
	}
	ailing := func(message string) condition {
		return condition{main: main, serving: []serving{main}, ailing: map[*host]error{two: errors.New(message)}}
	}
	refusing := func(h *host) error { return l.round.checkMajority(condition{refusal: map[*host]error{h: io.EOF}}) }
	for want, cases := range map[error]map[string]error{
		nil: {
			"a server that is behind": beside("a", 1),
			"a hurt server refuses":   refusing(two),
			"all values":              l.round.checkList([]int64{1, 2}, []int64{1}),
		},
		errSplit:        {"another value": beside("a", 1, 3), "another founding": beside("b")},
		errLostMajority: {"a healthy server refuses": refusing(one)},
		errLostValue:    {"a missing value": l.round.checkList([]int64{1}, []int64{1})},
		errLostMember:   {"no automatic rebuild": l.checkSelfHelp(ailing("waiting"))},
		errNoRemedy: {
			"no advice":                l.treat(t.Context(), seeded(1), ailing("waiting")),
			"advice that does not fit": l.treat(t.Context(), seeded(1), ailing("free space")),
		},
		errBadRemedy: {"a command that fails": l.treat(t.Context(), seeded(1), ailing("run paxos repair rebuild"))},
	} {
		for name, got := range cases {
			if !errors.Is(got, want) {
				t.Errorf("%s: %v, want %v", name, got, want)
			}
		}
	}
}

func TestOnlyAnOlderCopyExcusesADivergedVoter(t *testing.T) {
	l := threeVoters(t)
	intact, copied, diverged := l.hosts[0], l.hosts[1], l.hosts[2]
	l.round.hurt = []*host{copied}
	l.round.amnesia = true
	if err := errors.Join(os.MkdirAll(diverged.spec.Store, 0o755), os.WriteFile(filepath.Join(diverged.spec.Store, datadir.DivergedFile), nil, 0o644)); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		olderCopy          bool
		main               *host
		refusing           []*host
		majority, selfHelp error
	}{
		"outvoted":              {olderCopy: true, main: intact, refusing: []*host{diverged}},
		"no older copy":         {main: intact, refusing: []*host{diverged}, majority: errLostMajority, selfHelp: errLostMember},
		"another voter refuses": {olderCopy: true, main: copied, refusing: []*host{diverged, intact}, majority: errLostMajority, selfHelp: errLostMember},
		"no server serves":      {olderCopy: true, refusing: []*host{diverged}, majority: errLostMajority},
	} {
		l.round.olderCopy = tc.olderCopy
		errs := map[*host]error{}
		for _, h := range tc.refusing {
			errs[h] = io.EOF
		}
		c := condition{main: serving{host: tc.main}, refusal: errs, ailing: errs}
		if err := l.round.checkMajority(c); !errors.Is(err, tc.majority) {
			t.Errorf("%s: checkMajority: %v, want %v", name, err, tc.majority)
		}
		if err := l.checkSelfHelp(c); !errors.Is(err, tc.selfHelp) {
			t.Errorf("%s: checkSelfHelp: %v, want %v", name, err, tc.selfHelp)
		}
	}
}

func TestOnlyASnapshotOfAnAbandonedHistoryExcusesTwoStoresForOneMember(t *testing.T) {
	refusal := errors.New("by n2/store server 2 has store 971ec3ef59cd5e58, by n3/store store 7cf29793ad4a59e9")
	for name, tc := range map[string]struct {
		wentBack bool
		snapshot snapshot
		want     bool
	}{
		"abandoned history":        {wentBack: true, snapshot: snapshot{era: "a", stores: memberStores{1: 10, 2: 21}}, want: true},
		"plain older copy":         {wentBack: true, snapshot: snapshot{era: "a", stores: memberStores{1: 10, 2: 20, 3: 30}}},
		"another founding":         {wentBack: true, snapshot: snapshot{era: "b", stores: memberStores{1: 10, 2: 21}}},
		"the product reused an id": {snapshot: snapshot{era: "a", stores: memberStores{1: 10, 2: 21}}},
	} {
		l := &lifecycle{era: "a", stores: memberStores{1: 10, 2: 20}, wentBack: tc.wentBack}
		round := harm{olderCopy: true, otherBranch: l.abandoned(tc.snapshot)}
		if got := round.explainsTwoHistories(refusal); got != tc.want {
			t.Errorf("%s: excused %t, want %t", name, got, tc.want)
		}
	}
}

func TestAnOlderCopyCannotTakeAHealthyMajorityBack(t *testing.T) {
	l := threeVoters(t)
	l.round.olderCopy = true
	for copies, want := range map[int]bool{1: false, 2: true} {
		l.round.hurt = l.hosts[:copies]
		if got := l.round.mayGoBack(); got != want {
			t.Errorf("%d of 3 stores are older copies: mayGoBack is %t, want %t", copies, got, want)
		}
	}
}

func TestTheOperatorKeepsTheListOfAVoterThatIsNotHurt(t *testing.T) {
	l := threeVoters(t)
	l.round.hurt = l.hosts[:1]
	hurt, voter, newcomer := serving{host: l.hosts[0]}, serving{host: l.hosts[1]}, serving{host: new(host)}
	if l.round.wanted([]serving{hurt, voter, newcomer}).host != voter.host {
		t.Error("the voter's list is given up")
	}
	if l.round.wanted([]serving{hurt, newcomer}).host != newcomer.host {
		t.Error("without such a voter, the newcomer's list is given up")
	}
}
