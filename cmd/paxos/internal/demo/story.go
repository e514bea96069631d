package demo

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/internal/lab/local/process"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
)

// victim is the ID of the acceptor that is killed.
const victim = 2

// runEvents kills an acceptor after a third of the values and restarts it after half of them.
// It kills the leader after two thirds, and restarts it when another proposer leads.
func (d *demo) runEvents(ctx context.Context) error {
	leader, err := d.cluster.WaitLeader(ctx, time.Time{})
	if err != nil {
		return err
	}
	d.event("%s leads", leader)
	if err := d.startClients(); err != nil {
		return err
	}
	began := time.Now()
	acceptor := d.cluster.Process(protocol.RoleAcceptor, victim)
	if err := d.warmUp(ctx); err != nil {
		return err
	}
	if err := d.give(1. / 3); err != nil {
		return err
	}
	if err := d.kill(acceptor); err != nil {
		return err
	}
	if err := d.give(1. / 2); err != nil {
		return err
	}
	if err := d.restart(acceptor); err != nil {
		return err
	}
	if err := d.killLeader(ctx); err != nil {
		return err
	}
	if err := d.finish(ctx); err != nil {
		return err
	}
	d.report.Seconds = time.Since(began).Seconds()
	d.report.ValuesPerSecond = float64(d.report.Values) / d.report.Seconds
	return d.cluster.WaitStarted(ctx)
}

func (d *demo) startClients() error {
	for id := 1; id <= d.Clients; id++ {
		p, err := d.cluster.Start(protocol.RoleClient, id)
		if err != nil {
			return err
		}
		d.sources = append(d.sources, &clientInput{process: p, in: bufio.NewWriter(p.Stdin)})
	}
	d.event("%s, with %s each", terminal.Count(d.Clients, "client begins", "clients begin"), terminal.Count(d.Values, "value", "values"))
	return nil
}

// warmUp writes the first values and waits until some are learned.
func (d *demo) warmUp(ctx context.Context) error {
	if err := d.give(1. / 6); err != nil {
		return err
	}
	given := d.given()
	return d.cluster.Wait(ctx, "the first values to be learned", func() (bool, error) {
		n, err := d.outputs[0].count()
		return n > 0 || n == given, err
	})
}

// killLeader kills the leader and writes all remaining values during the fail-over.
func (d *demo) killLeader(ctx context.Context) error {
	if err := d.give(2. / 3); err != nil {
		return err
	}
	leader, err := d.cluster.Leader(time.Time{})
	if err != nil {
		return err
	}
	if leader == nil {
		return errors.New("no proposer leads")
	}
	killed := time.Now()
	if err := d.kill(leader); err != nil {
		return err
	}
	rest := make(chan error, 1)
	go func() { rest <- d.give(1) }()
	return errors.Join(d.failOver(ctx, leader, killed), <-rest)
}

// failOver waits until another proposer leads and values are learned again.
func (d *demo) failOver(ctx context.Context, old *process.Process, killed time.Time) error {
	leader, err := d.cluster.WaitLeader(ctx, killed)
	if err != nil {
		return err
	}
	d.event("%s leads", leader)
	before, err := d.outputs[0].count()
	if err != nil {
		return err
	}
	err = d.cluster.Wait(ctx, "values learned under the new leader", func() (bool, error) {
		n, err := d.outputs[0].count()
		return n > before || n == d.report.Values, err
	})
	if err != nil {
		return err
	}
	d.report.FailOverSeconds = time.Since(killed).Seconds()
	d.event("values are learned again")
	return d.restart(old)
}

// finish waits until all values are acknowledged and printed by all learners.
func (d *demo) finish(ctx context.Context) error {
	if err := d.eachClient(func(s *clientInput) error { return s.finish(ctx) }); err != nil {
		return err
	}
	d.event("all values are acknowledged")
	err := d.cluster.Wait(ctx, "the learners to print all values", func() (bool, error) {
		for _, o := range d.outputs {
			if n, err := o.count(); err != nil || n < d.report.Values {
				return false, err
			}
		}
		return true, nil
	})
	if err != nil {
		return err
	}
	d.event("all values are learned")
	return nil
}

// kill kills a process with SIGKILL. It is called directly
// after values were written, so that some are in flight.
func (d *demo) kill(p *process.Process) error {
	learned, err := d.outputs[0].count()
	if err = cmp.Or(err, p.Unexpected()); err != nil { // Kill would hide a crash
		return err
	}
	given := d.given()
	p.Kill()
	d.event("%s killed with -9: %s learned, %s in flight", p, terminal.Count(learned, "value", "values"), terminal.Number(given-learned))
	return nil
}

func (d *demo) restart(p *process.Process) error {
	if _, err := d.cluster.Restart(p); err != nil {
		return fmt.Errorf("start %s again: %w", p, err)
	}
	d.event("%s started again", p)
	return nil
}
