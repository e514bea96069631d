package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/recovery"
	"paxos/internal/sys/terminal"
	"paxos/server/listclient"
)

// retentionFlags are the flags of retention.
type retentionFlags struct {
	frontFlags
	limits listclient.Retention
}

// NewRetention returns the command "retention".
func NewRetention() *cobra.Command {
	var f retentionFlags
	cmd := &cobra.Command{
		Use:   "retention [FILE]",
		Short: "Print or change the policy that limits the size and age of the list",
		Long: `Print or change the policy that limits the size and age of the list.

Without --bytes, --entries and --age it prints the policy. Each of these flags changes only its
own limit, and 0 removes it. The oldest values are trimmed as soon as one limit requires that.
By default the list keeps everything. A change is refused if a member runs a release that
cannot trim. See docs/servers/retention.md.

With --bytes, the plan estimates the present size of the values, and how many the limit drops.

` + frontHelp,
		Example: `  paxos retention servers
  paxos retention servers --bytes 10GiB --age 7d
  paxos retention --config paxos.conf --entries 1000000 --yes

  # remove the limit on the age
  paxos retention servers --age 0`,
		RunE: cli.Action(f.run),
	}
	flags := cmd.Flags()
	flags.Var((*cli.SizeLimit)(&f.limits.MaxBytes), "bytes", "maximum `SIZE` of the retained values, such as 10GiB; 0: no limit")
	flags.Uint64Var(&f.limits.MaxEntries, "entries", 0, "maximum number `N` of retained values; 0: no limit")
	flags.Var((*cli.AgeLimit)(&f.limits.MaxAgeSeconds), "age", "maximum `AGE` of a value, such as 7d or 1h30m; 0: no limit")
	f.register(cmd)
	return cmd
}

func (f *retentionFlags) run(cmd *cobra.Command, args []string) error {
	given := cmd.Flags().Changed
	return f.execute(cmd, args, func(c trimmable, now frontState) (*frontChange, error) {
		if !given("bytes") && !given("entries") && !given("age") {
			return nil, nil
		}
		policy := now.Retention
		if given("bytes") {
			policy.MaxBytes = f.limits.MaxBytes
		}
		if given("entries") {
			policy.MaxEntries = f.limits.MaxEntries
		}
		if given("age") {
			policy.MaxAgeSeconds = f.limits.MaxAgeSeconds
		}
		var size *sizeEstimate
		if f.limits.MaxBytes > 0 && now.First < now.Length {
			size = c.estimate(cmd.Context(), now, policy.MaxBytes)
		}
		return &frontChange{
			plan:     planRetention(now, policy, size),
			maxBytes: policy.MaxBytes,
			do:       func(ctx context.Context, c trimmable) error { return replacePolicy(ctx, c, now.Retention, policy) },
		}, nil
	})
}

// replacePolicy sets a policy that was derived from old. The question to the user may have stayed
// open for long, and the limits that were copied from old must not undo a change in that time.
func replacePolicy(ctx context.Context, c trimmable, old, policy listclient.Retention) error {
	now, err := c.state(ctx)
	if err != nil {
		return err
	}
	if now.Retention != old && now.Retention != policy {
		return fmt.Errorf("another client has set the retention meanwhile (%s); run the command again", cli.PolicyText(now.Retention))
	}
	return c.SetRetention(ctx, policy)
}

// planRetention returns the plan for a new policy. Its losses are those among the values that the list has now.
// size is nil if there is no estimate.
func planRetention(now frontState, policy listclient.Retention, size *sizeEstimate) recovery.Plan {
	old, retained := now.Retention, now.Length-now.First
	p := recovery.Plan{
		Title: "Change the retention of the list",
		Found: []string{now.values(), "retention: " + cli.PolicyText(old)},
		Steps: []string{"set the retention: " + cli.PolicyText(policy)},
		Idle:  policy == old,
	}
	if size != nil {
		p.Found = slices.Insert(p.Found, 1, "the retained values take about "+cli.BytesText(int64(size.bytes)))
	}
	if policy.MaxEntries > 0 && retained > policy.MaxEntries {
		p.Lost = append(p.Lost, rangeText(now.First, now.Length-policy.MaxEntries))
	}
	// The sizes are an estimate, the ages are unknown, and the list may grow, so any lower limit may lose values.
	lowered := func(from, to uint64) bool { return retained > 0 && to > 0 && (from == 0 || to < from) }
	if lowered(old.MaxBytes, policy.MaxBytes) {
		p.Lost = append(p.Lost, sizeLoss(size, retained))
	}
	if lowered(old.MaxAgeSeconds, policy.MaxAgeSeconds) {
		p.Lost = append(p.Lost, "each value, once it has reached the new age")
	}
	return p
}

// sizeLoss describes what a lower limit of bytes drops of the retained values.
func sizeLoss(size *sizeEstimate, retained uint64) string {
	const uncertain = "the oldest values, if the list exceeds the new size"
	switch {
	case size == nil:
		return uncertain
	case size.dropped == 0:
		return "probably no values at present; " + uncertain
	}
	percent := 100 * float64(size.dropped) / float64(retained)
	return fmt.Sprintf("about %s of %s (%.1f %%), the oldest, for the new size", terminal.Number(size.dropped), terminal.Count(retained, "value", "values"), percent)
}
