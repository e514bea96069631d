package torture

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/sys/system"
	"paxos/internal/sys/terminal"
	"paxos/server/listclient"
	"paxos/server/value"
)

// withClient calls do with a new Go client and a time limit. It returns only violations.
func (o *operator) withClient(ctx context.Context, r *rand.Rand, do func(context.Context, *listclient.Client) error) error {
	config := o.servers.goConfig
	config.Servers = addressesOf(shuffled(r, o.machines()))
	c, err := listclient.New(config)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*askPatience)
	defer cancel()
	return violation(do(ctx, c))
}

// trim trims values that the operator has read. The clients notice if it drops any other one (type front).
func (o *operator) trim(ctx context.Context, r *rand.Rand) error {
	if err := o.glance(ctx); err != nil {
		return err
	}
	if r.IntN(4) == 0 {
		beyond := []string{"trim", theCluster, "--before", "1000000000000", "--yes"}
		return o.mustRefuse(ctx, r, beyond...)
	}
	before := o.front.next(o.list, r)
	c, err := o.fumble(ctx, r, "trim", theCluster, "--before", strconv.FormatInt(before, 10), "--yes")
	if err != nil || !c.ok() {
		return err
	}
	return o.withClient(ctx, r, func(ctx context.Context, client *listclient.Client) error {
		_, first, err := client.Retention(ctx)
		if err == nil && int64(first) < before {
			return fmt.Errorf("%w: after %s, the list begins at %d", errFalseSuccess, c.line, first)
		}
		return err
	})
}

// setRetention sets a policy that no run reaches, or a strict one without the consent that it needs. So no value may go.
func (o *operator) setRetention(ctx context.Context, r *rand.Rand) error {
	if r.IntN(3) == 0 {
		_, err := o.fumble(ctx, r, pick(r,
			[]string{"retention", theCluster, "--entries", "1"},
			[]string{"retention", theCluster, "--entries", "1", "--dry-run", "--yes"},
		)...)
		return err
	}
	entries := 1<<40 + r.Uint64N(1<<40)
	c, err := o.fumble(ctx, r, "retention", theCluster, "--entries", strconv.FormatUint(entries, 10),
		"--bytes", pick(r, "0", "100GiB"), "--age", pick(r, "0", "365d"), "--yes")
	if err != nil || !c.ok() {
		o.late[strconv.FormatUint(entries, 10)] = true
		return err
	}
	return o.withClient(ctx, r, func(ctx context.Context, client *listclient.Client) error {
		policy, _, err := client.Retention(ctx)
		if err == nil && policy.MaxEntries != entries && !o.late[strconv.FormatUint(policy.MaxEntries, 10)] {
			return fmt.Errorf("%w: after %s, the policy is %+v", errFalseSuccess, c.line, policy)
		}
		return err
	})
}

// importValues imports new values. They are appends of the history, whose check finds one that is missing or there twice.
func (o *operator) importValues(ctx context.Context, r *rand.Rand) error {
	w := o.servers
	f := history.Append
	if w.register {
		f = history.Write
	}
	format := pick(r, "%s\n", "%s\r\n\r\n", `{"value": %s}`+"\n")
	var text []byte
	processes := map[int]int64{}
	for range 1 + r.IntN(maxBatchValues) {
		v := w.values.Add(1)
		text = fmt.Appendf(text, format, w.encode(v))
		process := w.recorder.NewProcess()
		processes[process] = v
		w.recorder.InvokeAt(process, f, v, "import", "")
	}
	file := o.newPath("import")
	if err := os.WriteFile(file, text, 0o644); err != nil {
		return err
	}
	c, err := o.fumble(ctx, r, append([]string{"import", theCluster, file, "--format", "json"}, largeArgs...)...)
	for process, v := range processes {
		if err == nil && c.ok() {
			w.recorder.OK(process, v)
		} else {
			w.recorder.Info(process, short(errors.Join(err, c.err)))
		}
	}
	if err != nil || !c.ok() {
		return err
	}
	twin, err := o.clusterFile([]string{o.twin.address})
	if err != nil {
		return err
	}
	return o.mustRefuse(ctx, r, append([]string{"import", twin, file, "--format", "json"}, largeArgs...)...) // the journal is of another cluster
}

// export exports the list from the cluster or from a folder.
func (o *operator) export(ctx context.Context, r *rand.Rand) error {
	m := pick(r, o.machines()...)
	o.borrow(m)
	source := pick(r, theCluster, o.store(m))
	if r.IntN(2) == 0 && o.holds(m) {
		var err error
		if source, err = o.copyFolder(r, m); err != nil {
			return err
		}
	}
	// With --skip-damaged, too, exit code 0 means that no value is missing.
	c, err := o.fumble(ctx, r, "export", source, "--indexes", "--skip-damaged="+strconv.FormatBool(source != theCluster && r.IntN(2) == 0))
	if err != nil || !c.ok() {
		return err
	}
	least := 0
	if source == theCluster {
		least = len(o.list)
	}
	err = o.checkEntries(least, func(yield func(listclient.Entry, error) bool) {
		for line := range bytes.Lines(c.stdout) {
			var e listclient.Entry
			if err := json.Unmarshal(line, &e); !yield(e, err) {
				return
			}
		}
	})
	if err != nil {
		return fmt.Errorf("%s: %w", c.line, err)
	}
	return nil
}

// checkEntries checks a read from the first retained value: it has no gap, agrees with the list, and reaches a least length.
func (o *operator) checkEntries(least int, entries iter.Seq2[listclient.Entry, error]) error {
	var next uint64 // 0 before the first entry
	for e, err := range entries {
		if err != nil {
			return err
		}
		if _, trimmed := o.front.bounds(); next == 0 && int64(e.Index) > trimmed || next > 0 && e.Index != next {
			return fmt.Errorf("%w: a read continues with index %d instead of %d", errLostValue, e.Index, next)
		}
		if err := o.checkValue(e.Index, e.Value); err != nil {
			return err
		}
		next = e.Index + 1
	}
	if _, trimmed := o.front.bounds(); max(int64(next), trimmed) < int64(least) {
		return fmt.Errorf("%w: a read ends before index %d, and the list had %s", errLostValue, next, terminal.Count(least, "value", "values"))
	}
	return nil
}

func (o *operator) checkValue(index uint64, v value.Value) error {
	n, err := decode(v.String())
	if err == nil && index < uint64(len(o.list)) && n != o.list[index] {
		return fmt.Errorf("%w: index %d has %d, and had %d", errSplit, index, n, o.list[index])
	}
	return err
}

// read reads the list in all ways of the Go client at once, perhaps while a member crashes.
func (o *operator) read(ctx context.Context, r *rand.Rand) error {
	if err := o.glance(ctx); err != nil {
		return err
	}
	return o.withClient(ctx, r, func(ctx context.Context, c *listclient.Client) error {
		local := c.Local(pick(r, "", pick(r, o.homes...).address))
		watching, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		reads := []func() error{
			func() error { return o.checkEntries(len(o.list), c.List(ctx, listclient.FromFirst)) },
			func() error { return o.checkEntries(0, local.List(ctx, listclient.FromFirst, nil)) },
			func() error { return o.checkEntries(0, c.Watch(watching, listclient.FromFirst)) },
		}
		for range min(len(o.list), 20) {
			index := uint64(r.IntN(len(o.list)))
			reads = append(reads, func() error { return o.checkGet(ctx, c, index) })
		}
		errs := make([]error, len(reads))
		var reading sync.WaitGroup
		for i, read := range reads {
			reading.Go(func() { errs[i] = violation(read()) })
		}
		system.Sleep(ctx, drawMoment(r))
		o.crashMember(r)
		reading.Wait()
		return errors.Join(errs...)
	})
}

// checkGet reads a value that the list has had.
func (o *operator) checkGet(ctx context.Context, c *listclient.Client, index uint64) error {
	v, err := c.Get(ctx, index)
	switch _, trimmed := o.front.bounds(); {
	case err == nil:
		return o.checkValue(index, v)
	case errors.Is(err, listclient.ErrNotFound), errors.Is(err, listclient.ErrTrimmed) && int64(index) >= trimmed:
		return fmt.Errorf("%w: index %d: %w", errLostValue, index, err)
	}
	return err
}
