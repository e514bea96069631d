package main

import (
	"context"
	"os"
	"sync/atomic"

	"paxos/cmd/paxos/internal/servers"
	"paxos/node"
	"paxos/server"
)

// envBroken is an environment variable that breaks the list servers run by this test
// binary. With "forgets", they acknowledge appends that they do not make. With "stale",
// they answer reads from their local state. With "panics", one of their goroutines panics.
const envBroken = "PAXOS_TEST_BE_BROKEN"

// breakServers replaces the real engine with a broken one, if envBroken is set.
func breakServers() {
	switch os.Getenv(envBroken) {
	case "forgets":
		servers.FrontEngine = func(e server.Engine) server.Engine { return &forgetful{Engine: e} }
	case "stale":
		servers.FrontEngine = func(e server.Engine) server.Engine { return stale{e} }
	case "panics":
		servers.FrontEngine = func(e server.Engine) server.Engine {
			go panic("planted")
			return e
		}
	}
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

// stale does not wait until it has everything that was acknowledged before a read (rule 12).
type stale struct{ server.Engine }

func (stale) Barrier(context.Context) error { return nil }
