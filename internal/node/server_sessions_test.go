package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"paxos/protocol"
)

// refusedForCertain reports whether err is a conflict, after which nothing was done.
func refusedForCertain(err error) bool {
	return errors.Is(err, ErrConflict) && !errors.Is(err, ErrUnknown)
}

// startSession starts a cluster of one server, and appends values in a new session.
func startSession(t *testing.T, values ...string) (*Server, protocol.SessionID) {
	c := newTestCluster(t, 1)
	c.tune = func(o *Options) { o.CheckpointBytes = 8 << 10 }
	s := c.startServer(1)
	session, err := s.OpenSession(longContext(t), protocol.Nonce{1})
	must(t, err)
	_, err = s.AppendIn(longContext(t), session, 1, payloads(values...))
	must(t, err)
	return s, session
}

func TestANumberThatWasUsedForAnotherValueIsRefused(t *testing.T) {
	s, session := startSession(t, "a")
	ctx := longContext(t)
	appendTo(t, s, "x")
	_, err := s.AppendIn(ctx, session, 2, payloads("b"))
	must(t, err)
	for _, values := range [][]string{{"x"}, {""}, {"a", "x"}, {"x", "b"}, {"a", "x", "new"}} {
		if _, err := s.AppendIn(ctx, session, 1, payloads(values...)); !refusedForCertain(err) {
			t.Errorf("%q: %v", values, err)
		}
	}
	if _, err := s.AppendAtomic(ctx, Atomic{Session: session, First: 1}, payloads("a", "x")); !refusedForCertain(err) {
		t.Errorf("an atomic append: %v", err)
	}
	placed, err := s.AppendIn(ctx, session, 1, payloads("a", "b", "c"))
	if got := entriesOf(t, s); err != nil || len(placed) != 3 || !slices.Equal(got, []string{"a", "x", "b", "c"}) {
		t.Errorf("the same values and a new one: %v, %v; the list is %q", placed, err, got)
	}
}

func TestAValueIsComparedUntilItsChunkIsDropped(t *testing.T) {
	s, session := startSession(t, "a")
	ctx := longContext(t)
	until(t, "the value has left memory", func() bool {
		appendTo(t, s, numbered("filler", protocol.ChunkEntries)...)
		return s.View().InMemory() > 0
	})
	if _, err := s.AppendIn(ctx, session, 1, payloads("x")); !refusedForCertain(err) {
		t.Errorf("another value than the one on disk: %v", err)
	}
	_, err := s.Trim(ctx, protocol.ChunkEntries)
	must(t, err)
	_, err = s.AppendIn(ctx, session, 1, payloads("a", "b"))
	must(t, err)
	if _, err := s.AppendIn(ctx, session, 1, payloads("a", "x")); !refusedForCertain(err) {
		t.Errorf("another value behind a trimmed one: %v", err)
	}
}

func TestTheValuesBehindAForgottenOneAreCompared(t *testing.T) {
	values := numbered("v", protocol.SessionWindow+2)
	s, session := startSession(t, values[:2]...)
	ctx := longContext(t)
	_, err := s.AppendIn(ctx, session, 3, payloads(values[2:]...))
	must(t, err)
	if _, err := s.AppendIn(ctx, session, 2, payloads(values[1], "x")); !refusedForCertain(err) {
		t.Errorf("another value: %v", err)
	}
	values = append(values, "new")
	if _, err := s.AppendIn(ctx, session, 1, payloads(values...)); !errors.Is(err, ErrForgotten) || !slices.Equal(entriesOf(t, s), values) {
		t.Errorf("the same values and a new one: %v, and %d entries", err, s.View().Length())
	}
}

func TestOfTwoValuesInFlightWithOneNumberOnlyOneSucceeds(t *testing.T) {
	s, session := startSession(t)
	ctx := longContext(t)
	results := make(chan error)
	for _, value := range []string{"x", "y"} {
		go func() {
			_, err := s.AppendIn(ctx, session, 2, payloads(value, "last"))
			results <- err
		}()
	}
	until(t, "both wait for number 1", func() bool { return s.Status().Waiting == 2 })
	_, err := s.AppendIn(ctx, session, 1, payloads("first"))
	must(t, err)
	one, other := <-results, <-results
	if err := errors.Join(one, other); one != nil && other != nil || !errors.Is(err, ErrConflict) || !errors.Is(err, ErrUnknown) {
		t.Errorf("%v and %v; want one success, and one conflict with an unknown outcome", one, other)
	}
}

func TestCommandsBehindAGapDoNotBlockOthers(t *testing.T) {
	s, ctx := newTestCluster(t, 1).startServers()[0], longContext(t)
	id, err := s.OpenSession(ctx, protocol.Nonce{1})
	must(t, err)
	// Copies of one request, whose shares are more than the server has.
	waiting, stop := context.WithCancel(ctx)
	refused := make(chan error, 5)
	for range cap(refused) {
		go func() {
			_, err := s.AppendIn(waiting, id, 2, payloads(slices.Repeat([]string{strings.Repeat("x", 1000)}, 1000)...))
			refused <- err
		}()
	}
	defer stop()
	if err := <-refused; !errors.Is(err, ErrBusy) {
		t.Fatalf("%v, want %v", err, ErrBusy)
	}
	appendTo(t, s, "without a session")
	_, err = s.AppendIn(ctx, id, 1, payloads(slices.Repeat([]string{strings.Repeat("x", 1000)}, 1000)...))
	must(t, err)
}
