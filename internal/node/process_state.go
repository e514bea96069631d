package node

import (
	"time"

	"paxos/internal/node/frontend"
	"paxos/internal/node/meter"
	"paxos/internal/node/space"
	"paxos/list"
	"paxos/protocol"
)

// List returns the process's list. It may be read between two calls, but not modified.
func (p *Process) List() *list.State { return p.loop.machine.List }

// View is like Server.View. It returns the current
// list, which may be read while the process continues.
func (p *Process) View() list.View { return p.loop.machine.List.View() }

// Applied returns the last applied instance.
func (p *Process) Applied() protocol.Instance { return p.loop.machine.List.Applied() }

// Stale is like Server.Stale.
func (p *Process) Stale() time.Duration {
	if at := p.loop.machine.FreshAt(); at != 0 {
		return p.loop.now().Sub(at)
	}
	return -1
}

// Leads reports whether the process has a proposer that leads.
func (p *Process) Leads() bool { return p.loop.machine.Leading() }

// Leader returns the leader that the process's proposer knows, or 0 if there is none.
func (p *Process) Leader() protocol.NodeID { return p.loop.machine.Leader() }

// Ballot returns the ballot of the process's own proposer, or zero if there is none.
func (p *Process) Ballot() protocol.Ballot { return p.loop.machine.Ballot() }

// Promised returns the ballot that the process's acceptor
// has promised, durable or not, or zero without an acceptor.
func (p *Process) Promised() protocol.Ballot { return p.loop.machine.Promised() }

// Trim returns the instance up to which the process's
// acceptor has deleted its votes, or 0 without an acceptor.
func (p *Process) Trim() protocol.Instance { return p.loop.machine.TrimPoint() }

// Members returns the members in the process's list. The slices in it must not be modified.
func (p *Process) Members() list.Members { return p.loop.machine.List.Members() }

// Removed reports whether the process knows that it is no longer a member.
func (p *Process) Removed() bool { return p.loop.machine.Removed() }

// Compared returns the results of comparing the process's state with that of the others.
func (p *Process) Compared() Comparison { return p.loop.machine.Comparer.Stats() }

// Store returns the identity of the process's store.
func (p *Process) Store() protocol.StoreID { return p.loop.store.Identity().Store }

// Sizes returns the structures that grow with the traffic and must be bounded. It is cheap enough
// to be called after every turn, and does not allocate. The slice is valid until the next call.
func (p *Process) Sizes() []Bound {
	b := p.bounds[:0]
	m, budgets := p.loop.machine, &p.loop.o.Budgets
	held, ahead := budgets.Held, budgets.Open
	if m.Acceptor != nil {
		s := m.Acceptor.Stats()
		// Gaps below the last vote are filled beyond the budget, up to twice its size. A nearly full disk doubles both limits.
		b = append(b, Bound{"votes", s.Bytes, 2 * budgets.Votes}, Bound{"votes (count)", s.Open, 2 * budgets.Open})
		held = budgets.Votes + max(budgets.Votes, budgets.Held) // its learner has both budgets
	}
	l := m.Learner.Stats()
	b = append(b,
		// The next instance always has space, in each ballot that is remembered.
		Bound{"undelivered values", l.HeldBytes, held + maxBallots*p.loop.sizes.Value},
		Bound{"recent decisions", l.CacheBytes, 2 * budgets.Cache},
		// A turn may apply everything that was held before the loop waits for the checkpoint.
		Bound{"applied since the checkpoint began", int(m.Checkpoints.Pending()), 2*int(p.loop.background.limits.Threshold) + 2*held + ahead*space.InstanceCost},
		Bound{"sessions (count)", m.List.Sessions(), protocol.MaxSessions})
	if m.Proposer != nil {
		s := m.Proposer.Stats()
		b = append(b, Bound{"queue of the leader", s.Queued, budgets.Queue},
			Bound{"in flight (count)", s.InFlight, protocol.Alpha / 2})
	}
	if f := m.Frontend; f != nil {
		queued, inSessions, behind := f.Held()
		b = append(b, Bound{"commands at the front end", queued, frontend.MaxBytes + budgets.Frontend}, Bound{"commands of sessions at the front end", inSessions, frontend.MaxSessionBytes},
			Bound{"commands behind a barrier at the front end", behind, frontend.MaxBytes},
			Bound{"calls at the front end (count)", f.Waiting(), frontend.MaxCalls})
	}
	p.bounds = b
	return b
}

// maxBallots is how many ballots a learner remembers per instance.
const maxBallots = 8

// Integrity describes the damage to the store, and its repair.
func (p *Process) Integrity() meter.Integrity { return p.loop.integrity.state(p.loop.now()) }
