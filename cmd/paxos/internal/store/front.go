package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/roles"
	"paxos/internal/recovery"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
	"paxos/server/listclient"
)

// frontFlags are the flags that trim and retention share. Both work on list servers and on the multicast roles.
type frontFlags struct {
	target  roles.Target
	confirm confirmFlags
}

const frontHelp = `FILE is the cluster file of list servers. If they have --admin-token-file, a change needs that
token in --token-file. For the multicast roles, give their config file, as FILE or --config.

Before values are lost, the command prints a plan and asks for confirmation. --yes skips the
question, for scripts; without --yes and without a terminal nothing is changed, and the exit
code is 2. --dry-run only prints the plan. With --json the plan goes to stderr, and stdout gets
{"first":0,"length":0,"retention":{"max_bytes":0,"max_entries":0,"max_age_seconds":0}}.`

func (f *frontFlags) register(cmd *cobra.Command) {
	f.confirm.register(cmd, false)
	cmd.Flags().Lookup("json").Usage = "print the result in JSON"
	f.target.Register(cmd)
	cmd.Annotations = cli.ExitsTo(cli.ExitUsage)
}

// frontState is what a list retains, and the output of --json.
type frontState struct {
	First     uint64               `json:"first"`
	Length    uint64               `json:"length"`
	Retention listclient.Retention `json:"retention"`
}

// values describes the retained values.
func (s frontState) values() string {
	if s.First == s.Length {
		return fmt.Sprintf("the list retains no values; the next one gets index %s", terminal.Number(s.Length))
	}
	return "the list retains " + rangeText(s.First, s.Length)
}

// rangeText describes the values with indexes in [from, to), of which there is at least one.
func rangeText(from, to uint64) string {
	if to-from == 1 {
		return "1 value, at index " + terminal.Number(from)
	}
	return fmt.Sprintf("%s values, at indexes %s to %s", terminal.Number(to-from), terminal.Number(from), terminal.Number(to-1))
}

// trimmable is a running cluster whose list can be trimmed.
type trimmable interface {
	state(ctx context.Context) (frontState, error)
	// spaceWarnings describes each member that is known to lack the space for a list of some bytes.
	spaceWarnings(ctx context.Context, bytes uint64) []string
	// estimate is estimateSize for the cluster's list.
	estimate(ctx context.Context, now frontState, limit uint64) *sizeEstimate
	Trim(ctx context.Context, before uint64) (first uint64, err error)
	SetRetention(ctx context.Context, policy listclient.Retention) error
	Close() error
}

type trimmableServers struct {
	*listclient.Client
	addresses []string
}

func (c trimmableServers) state(ctx context.Context) (s frontState, err error) {
	if s.Retention, s.First, err = c.Retention(ctx); err != nil {
		return s, err
	}
	s.Length, err = c.Length(ctx) // read second, so that it is not below First
	return s, err
}

// spaceTimeout limits the wait for a server that may be down.
const spaceTimeout = 2 * time.Second

func (c trimmableServers) spaceWarnings(ctx context.Context, bytes uint64) []string {
	ctx, cancel := context.WithTimeout(ctx, spaceTimeout)
	defer cancel()
	warnings := make([]string, len(c.addresses))
	var asking sync.WaitGroup
	for i, address := range c.addresses {
		asking.Go(func() {
			st, err := c.Status(ctx, address)
			witness := slices.ContainsFunc(st.Members, func(m listclient.Member) bool { return m.ID == st.ID && m.Kind == protocol.KindWitness })
			if err != nil || st.FreeBytes < 0 || witness {
				return
			}
			if space := st.FreeBytes + st.LogBytes + st.DatabaseBytes; bytes > uint64(space) {
				warnings[i] = fmt.Sprintf("the policy is larger than the volume of %s, which has %s for its store; "+
					"the disk may fill up before a value expires: lower --bytes", st.Address, cli.BytesText(space))
			}
		})
	}
	asking.Wait()
	return slices.DeleteFunc(warnings, func(w string) bool { return w == "" })
}

func (c trimmableServers) estimate(ctx context.Context, now frontState, limit uint64) *sizeEstimate {
	return estimateSize(ctx, c.sizes, now, limit)
}

// sizes is a sizeReader. Local reads have their own queue, so one that is abandoned delays no later call.
func (c trimmableServers) sizes(ctx context.Context, indexes []uint64) ([]float64, error) {
	const readsAtOnce = 32 // they share a request
	sizes := make([]float64, len(indexes))
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(readsAtOnce)
	for i, index := range indexes {
		reads.Go(func() error {
			e, _, err := c.Local("").Get(ctx, index)
			if errors.Is(err, listclient.ErrTrimmed) {
				return nil
			}
			sizes[i] = float64(protocol.PayloadSize(len(e.Value.String())))
			return err
		})
	}
	return sizes, reads.Wait()
}

type trimmableRoles struct{ *roles.Observer }

func (o trimmableRoles) state(ctx context.Context) (frontState, error) {
	front, length, err := o.Front(ctx)
	if err != nil {
		return frontState{}, o.Unreachable(err)
	}
	return frontState{First: front.First, Length: length, Retention: listclient.Retention(front.Policy)}, nil
}

func (o trimmableRoles) SetRetention(ctx context.Context, policy listclient.Retention) error {
	return o.Observer.SetRetention(ctx, protocol.Retention(policy))
}

// The roles do not report their disks. Each one warns in its own log.
func (trimmableRoles) spaceWarnings(context.Context, uint64) []string { return nil }

func (o trimmableRoles) estimate(ctx context.Context, now frontState, limit uint64) *sizeEstimate {
	s, err := o.Surveyor()
	if err != nil {
		return nil
	}
	defer s.Close()
	return estimateSize(ctx, s.Sizes(), now, limit)
}

func (o trimmableRoles) Close() error { return o.Stop() }

// open connects to the cluster that the arguments name, and returns the time limit for each call.
func (f *frontFlags) open(cmd *cobra.Command, args []string) (_ trimmable, limit time.Duration, err error) {
	if err := f.target.Check(cmd, args); err != nil {
		return nil, 0, err
	}
	if limit, err = cli.TimeoutOf(f.target.Servers.Timeout); err != nil {
		return nil, 0, err
	}
	if f.target.Roles.Config != "" {
		o, err := f.target.Roles.Observer(cmd)
		return trimmableRoles{o}, limit, err
	}
	servers, err := f.target.Servers.Resolve(cmd.Context(), args[0])
	if err != nil {
		return nil, 0, err
	}
	c, err := servers.Client()
	return trimmableServers{Client: c, addresses: servers.All.Addresses()}, limit + cli.CallGrace, err // the client's own error at --timeout is more precise
}

// frontChange is a trim or a change of the policy.
type frontChange struct {
	plan     recovery.Plan
	maxBytes uint64 // of a new policy; 0: no limit, or a trim
	do       func(context.Context, trimmable) error
}

// execute makes the change that prepare returns for the current state, if
// it is not nil, and prints the resulting state. It asks if values may be lost.
func (f *frontFlags) execute(cmd *cobra.Command, args []string, prepare func(trimmable, frontState) (*frontChange, error)) (err error) {
	c, limit, err := f.open(cmd, args)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	// Each call has its own time limit, because the question may stay open for long.
	limited := func(do func(context.Context, trimmable) error) error {
		ctx, cancel := context.WithTimeoutCause(cmd.Context(), limit, fmt.Errorf("no answer within %s", cli.Seconds(f.target.Servers.Timeout)))
		defer cancel()
		return do(ctx, c)
	}
	var state frontState
	read := func(ctx context.Context, c trimmable) (err error) {
		state, err = c.state(ctx)
		return err
	}
	if err := limited(read); err != nil {
		return err
	}
	change, err := prepare(c, state)
	if err != nil {
		return err
	}
	if change != nil && change.maxBytes > 0 {
		for _, warning := range c.spaceWarnings(cmd.Context(), change.maxBytes) {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
		}
	}
	if change != nil {
		proceed, err := f.consent(cmd, &change.plan)
		if err != nil || !proceed && !f.confirm.json {
			return err
		}
		if proceed {
			if err := limited(change.do); err != nil {
				return err
			}
			if err := limited(read); err != nil {
				return fmt.Errorf("the change was made, but its result cannot be read: %w", err)
			}
		}
	}
	if f.confirm.json {
		return json.NewEncoder(cmd.OutOrStdout()).Encode(state)
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s\nretention: %s\n", state.values(), cli.PolicyText(state.Retention))
	return err
}

// consent prints a plan, and reports whether to carry it out.
func (f *frontFlags) consent(cmd *cobra.Command, p *recovery.Plan) (bool, error) {
	out := cmd.OutOrStdout()
	if f.confirm.json {
		out = cmd.ErrOrStderr()
	}
	if err := p.WriteText(out); err != nil || p.Idle || f.confirm.dryRun {
		return false, err
	}
	if len(p.Lost) == 0 {
		return true, nil
	}
	err := f.confirm.ask(cmd, p)
	return err == nil, err
}
