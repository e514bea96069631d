package engine

import (
	"context"
	"errors"
	"testing"
	"time"

	"paxos/internal/node"
	"paxos/protocol"
)

// changes returns a call of each method that changes the cluster.
func changes(e *Engine) map[string]func(context.Context) error {
	second := func(_ any, err error) error { return err }
	long, short := [][]byte{make([]byte, MaxCommand+1)}, [][]byte{[]byte("x")}
	const address = "127.0.0.1:1"
	return map[string]func(context.Context) error{
		"Propose":           func(ctx context.Context) error { return second(e.Propose(ctx, short[0])) },
		"Append":            func(ctx context.Context) error { return second(e.List().Append(ctx, short)) },
		"Append, too long":  func(ctx context.Context) error { return second(e.List().Append(ctx, long)) },
		"AppendIn":          func(ctx context.Context) error { return second(e.List().AppendIn(ctx, 7, 1, short)) },
		"AppendAtomic":      func(ctx context.Context) error { return second(e.List().AppendAtomic(ctx, node.Atomic{}, short)) },
		"OpenSession":       func(ctx context.Context) error { return second(e.List().OpenSession(ctx, Nonce{1})) },
		"StoreValue":        func(ctx context.Context) error { return second(e.List().StoreValue(ctx, long[0])) },
		"Trim":              func(ctx context.Context) error { return second(e.List().Trim(ctx, 99)) },
		"SetRetention":      func(ctx context.Context) error { return e.List().SetRetention(ctx, protocol.Retention{MaxEntries: 1}) },
		"AddMember":         func(ctx context.Context) error { return e.AddMember(ctx, address) },
		"AddMember, bad":    func(ctx context.Context) error { return e.AddMember(ctx, "a b") },
		"AddMemberAs":       func(ctx context.Context) error { return second(e.AddMemberAs(ctx, address, KindLearner)) },
		"PromoteMember":     func(ctx context.Context) error { return e.PromoteMember(ctx, 9) },
		"RemoveMember":      func(ctx context.Context) error { return e.RemoveMember(ctx, 2) },
		"ForceRemoveMember": func(ctx context.Context) error { return e.ForceRemoveMember(ctx, 2) },
		"ReplaceMember":     func(ctx context.Context) error { return e.ReplaceMember(ctx, 2, address) },
		"SetMetadata":       func(ctx context.Context) error { return e.SetMetadata(ctx, "v") },
		"Term":              func(ctx context.Context) error { return second(e.Term(ctx)) },
		"ProposeInTerm":     func(ctx context.Context) error { return second(e.ProposeInTerm(ctx, 1, nil)) },
		"Transfer":          func(ctx context.Context) error { return e.Transfer(ctx, 2) },
	}
}

func wantOutcomes(t *testing.T, when string, e *Engine) {
	t.Helper()
	for name, call := range changes(e) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Millisecond)
		if err := call(ctx); errors.Is(err, ErrNotDone) == errors.Is(err, ErrUnknown) {
			t.Errorf("%s %s: %v, want either ErrNotDone or ErrUnknown", name, when, err)
		}
		cancel()
	}
}

func TestEveryFailedChangeHasOneOutcome(t *testing.T) {
	simulate(t, func(t *testing.T) {
		for _, machine := range []Machine{nil, &registers{}} {
			n := newNodes(t, 2)[0]
			n.options.Machine = machine
			must(t, n.startWithOptions())
			wantOutcomes(t, "without a majority", n.Engine)
			n.stop()
			wantOutcomes(t, "after Stop", n.Engine)
		}
	})
}

func TestCallsThatWaitEndWhenTheNodeIsRemoved(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 2)[0]
		n.start()
		errs := make(chan error, 4)
		go func() { errs <- n.Read(patient(t)) }()
		for _, name := range []string{"Propose", "OpenSession", "AddMember"} {
			go func() { errs <- changes(n.Engine)[name](patient(t)) }()
		}
		eventually(t, "the calls wait", func() bool { return n.Status().Waiting >= cap(errs) })
		n.node.Dismiss()
		for range cap(errs) {
			if err := <-errs; !errors.Is(err, ErrRemoved) {
				t.Errorf("got %v, want ErrRemoved", err)
			}
		}
	})
}

func TestAMachineThatIsAheadOfItsClusterAnswersNoQuery(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 2)
		overwrite(t, nodes[0], 5)
		stopAll(nodes)
		nodes[0].kept = &kept{position: 1000}
		nodes[0].start()
		// The reads of the engine's own check and of the query share a request.
		answer := make(chan error, 1)
		go func() { answer <- nodes[0].Query(patient(t), func() { t.Error("the machine was read") }) }()
		eventually(t, "both wait", func() bool { return nodes[0].Status().Waiting == 2 })
		nodes[1].start()
		if err := <-answer; !errors.Is(err, ErrMachine) && !errors.Is(err, ErrStopped) {
			t.Errorf("Query: %v", err)
		}
	})
}
