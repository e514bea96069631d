package main

import (
	"context"
	"os"
	"sync"
	"sync/atomic"

	"paxos/internal/node"
	"paxos/internal/server"
	"paxos/list"
	"paxos/protocol"
)

// envBroken is an environment variable that breaks the list servers run by this test
// binary. With "forgets", they acknowledge appends that they do not make. With "stale",
// they answer reads from their local state. With "panics", one of their goroutines panics.
const envBroken = "PAXOS_TEST_BE_BROKEN"

// breakEngine returns the wrapper that envBroken selects, or nil.
func breakEngine() func(server.Engine) server.Engine {
	switch os.Getenv(envBroken) {
	case "forgets":
		return func(e server.Engine) server.Engine { return &forgetful{Engine: e} }
	case "stale":
		return func(e server.Engine) server.Engine { return &stale{Engine: e, view: e.View()} }
	case "panics":
		return func(e server.Engine) server.Engine {
			go panic("planted")
			return e
		}
	}
	return nil
}

// forgetful drops one append in forgetOneIn, but still returns its index.
type forgetful struct {
	server.Engine
	asked atomic.Int64
}

const forgetOneIn = 20

func (f *forgetful) Append(ctx context.Context, payloads [][]byte) ([]node.Placed, error) {
	if f.asked.Add(1)%forgetOneIn != 0 {
		return f.Engine.Append(ctx, payloads)
	}
	if err := f.Barrier(ctx); err != nil {
		return nil, err
	}
	places := make([]node.Placed, len(payloads))
	for i := range places {
		places[i].Index = f.View().Length() + uint64(i)
	}
	return places, nil
}

// stale does not wait until it has everything that was acknowledged before a read (rule 12). A real server
// is seldom behind, so this one also learns of other servers' appends only with its own next append,
// or with one read in freshOneIn. That lets the lists agree at the end of a run.
type stale struct {
	server.Engine
	mu    sync.Mutex
	view  list.View
	reads atomic.Int64
}

const freshOneIn = 5

func (s *stale) Barrier(context.Context) error {
	if s.reads.Add(1)%freshOneIn == 0 {
		s.catchUp()
	}
	return nil
}

func (s *stale) View() list.View {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.view
}

func (s *stale) catchUp() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.view = s.Engine.View()
}

func (s *stale) Append(ctx context.Context, payloads [][]byte) ([]node.Placed, error) {
	defer s.catchUp()
	return s.Engine.Append(ctx, payloads)
}

func (s *stale) AppendIn(ctx context.Context, id protocol.SessionID, first protocol.Seq, payloads [][]byte) ([]node.Placed, error) {
	defer s.catchUp()
	return s.Engine.AppendIn(ctx, id, first, payloads)
}
