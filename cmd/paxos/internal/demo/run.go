package demo

import (
	"context"
	"fmt"
	"os"
	"time"

	"paxos/internal/lab/local/cluster"
	"paxos/protocol"
)

// The size of the cluster. Three acceptors tolerate the loss of one.
const (
	acceptors = 3
	proposers = 2
	learners  = 2
)

// patience is the time allowed for a run in addition to the time for its values.
const patience = 30 * time.Second

// minRate is the lowest rate, in values per second, at which a run completes in time.
const minRate = 2000

// Options configures a demo.
type Options struct {
	Dir     string // an empty or missing directory for the cluster
	Clients int    // number of clients, at least 1
	Values  int    // per client, at least 1
	// Event, if not nil, is called for each event as it happens.
	Event func(Event)
}

// demo is the state of a running demo.
type demo struct {
	Options
	cluster *cluster.Cluster
	began   time.Time
	sources []*clientInput
	outputs []*output
	report  Report
}

// Run runs the demo. It returns an error if the demo could not
// be completed; the results of the checks are in the report.
func Run(ctx context.Context, o Options) (Report, error) {
	total := o.Clients * o.Values
	limit := patience + time.Duration(total/minRate)*time.Second
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("not done in %s", limit))
	defer cancel()
	c, err := cluster.New(cluster.Options{Dir: o.Dir, Acceptors: acceptors, NoReserve: true})
	if err != nil {
		return Report{}, err
	}
	defer c.Close()
	d := &demo{Options: o, cluster: c, began: time.Now(), report: Report{Dir: c.Dir(), Clients: o.Clients, Values: total}}
	if err := c.StartAll(proposers, learners); err != nil {
		return d.report, err
	}
	for id := 1; id <= learners; id++ {
		f, err := os.Open(c.OutputPath(protocol.RoleLearner, id))
		if err != nil {
			return d.report, fmt.Errorf("open a learner's output: %w", err)
		}
		defer f.Close()
		d.outputs = append(d.outputs, &output{file: f})
	}
	if err = d.runEvents(ctx); err == nil {
		err = d.conclude()
	}
	return d.report, err
}

// conclude stops the cluster and checks the results.
func (d *demo) conclude() error {
	if err := d.cluster.Stop(); err != nil {
		return err
	}
	stopped, err := d.cluster.Stopped(protocol.RoleAcceptor, protocol.RoleProposer, protocol.RoleLearner)
	if err != nil {
		return err
	}
	d.report.Fsyncs = stopped.Fsyncs
	if d.report.DiskBytes, err = d.cluster.DiskBytes(); err != nil {
		return err
	}
	var printed []string
	for _, o := range d.outputs {
		printed = append(printed, o.file.Name())
	}
	d.report.Checks, err = checks(d.sent(), printed)
	return err
}

// event records an event.
func (d *demo) event(format string, args ...any) {
	e := Event{Seconds: time.Since(d.began).Seconds(), What: fmt.Sprintf(format, args...)}
	d.report.Events = append(d.report.Events, e)
	if d.Event != nil {
		d.Event(e)
	}
}
