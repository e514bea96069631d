package sim

import (
	"math/rand/v2"
	"time"
)

// workload holds the clients: of the multicast roles (workloadroles.go) or of the list servers
// (workloadservers.go). Their requests and the answers are recorded in the checker's history.
type workload struct {
	w        *world
	clients  []client
	draining bool
}

// client is a simulated client, across all its lives.
type client interface {
	// begin starts the client.
	begin()
	// drain makes the client finish: it starts no new work, apart from a final command.
	drain()
	// done reports whether the client has finished.
	done() bool
	// state describes what the client is waiting for.
	state() string
}

func newWorkload(w *world) *workload {
	l := &workload{w: w}
	for n := 1; n <= w.plan.clients; n++ {
		who := clientBase{l: l, number: n, rng: w.random("client", uint64(n))}
		switch {
		case w.steady != nil:
			l.clients = append(l.clients, w.steady.newClient(who))
		case !w.plan.servers:
			c := &rolesClient{clientBase: who}
			c.planCrowd()
			l.clients = append(l.clients, c)
		default:
			l.clients = append(l.clients, &serversClient{clientBase: who})
		}
	}
	if w.plan.bursts {
		l.clients = append(l.clients, &burstClient{clientBase: clientBase{l: l, rng: w.random("burst client")}})
	}
	return l
}

// clientBase holds the state that all clients share.
type clientBase struct {
	l      *workload
	number int
	life   int
	rng    *rand.Rand
}

// waitsFor describes the first client that is not done, "" if all are.
func (l *workload) waitsFor() string {
	for _, c := range l.clients {
		if !c.done() {
			return c.state()
		}
	}
	return ""
}

// pause draws the time before a client's next operation, from an exponential distribution.
func (c *clientBase) pause() time.Duration {
	w := c.l.w
	pause := time.Duration(float64(w.plan.think) * min(c.rng.ExpFloat64(), 8))
	period := time.Second + w.plan.rest
	if at := (w.now + pause) % period; at >= time.Second && !c.l.draining {
		pause += period - at
	}
	return pause
}

// size draws the size of a payload. Most are near the minimum, few are long.
func (c *clientBase) size() int {
	p := &c.l.w.plan
	least := max(p.payloadMin, payloadHead)
	if p.payloadMax <= least {
		return least
	}
	x := c.rng.Float64()
	return least + int(float64(p.payloadMax-least)*x*x*x*x)
}

// batch draws the number of commands in one call.
func (c *clientBase) batch() int {
	if most := c.l.w.plan.images.batch; most > 0 && c.rng.IntN(3) > 0 {
		return 1 + c.rng.IntN(most)
	}
	if c.rng.IntN(8) == 0 {
		return 1 + c.rng.IntN(24)
	}
	return 1 + c.rng.IntN(3)
}
