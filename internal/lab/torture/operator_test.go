package torture

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/server/value"
)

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
