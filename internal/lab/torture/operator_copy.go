package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"paxos/internal/sys/system"
	"paxos/server/listclient"
	"paxos/server/value"
)

// listCopy is a restored list server whose only client is the operator. So each result is known in advance, and the
// operator can use what the history of the cluster cannot express: strict policies, any JSON value, and tokens.
// It also uses sessions, values of 1.5 MiB and invalid requests, and kills the server between them.
type listCopy struct {
	*operator
	client *listclient.Client
	flags  []string // of the server
	file   string   // its cluster file
	admin  string   // the file with its admin token

	first  uint64
	values []value.Value // from first on
}

// The tokens of a listCopy.
const (
	clientToken = "token-of-the-clients"
	adminToken  = "token-of-the-operator"
)

// copyUses are the uses of a listCopy. Each updates the expected list.
var copyUses = []struct {
	name string
	do   func(*listCopy, context.Context, *rand.Rand) error
}{
	{name: "append during a restart", do: (*listCopy).appendMany},
	{name: "append atomically", do: (*listCopy).appendAtomic},
	{name: "append in a session", do: (*listCopy).appendNumbered},
	{name: "import", do: (*listCopy).importMany},
	{name: "drop values", do: (*listCopy).drop},
	{name: "run out of space", do: (*listCopy).runOutOfSpace},
	{name: "export the folder", do: (*listCopy).exportFolder},
	{name: "read", do: (*listCopy).readParts},
	{name: "follow", do: (*listCopy).follow},
	{name: "monitor", do: (*listCopy).monitor},
	{name: "send wrong requests", do: (*listCopy).sendMistakes},
}

// useCopy uses the list server on the scratch machine in a few random ways, and compares its list after each.
func (o *operator) useCopy(ctx context.Context, r *rand.Rand) (err error) {
	ctx, cancel := context.WithTimeout(ctx, finalPatience)
	defer cancel()
	c := &listCopy{operator: o, admin: o.newPath("token")}
	token := o.newPath("token")
	c.flags = []string{"--token-file", token, "--admin-token-file", c.admin, "--public-reads"}
	c.file, err = o.clusterFile([]string{o.scratch.address})
	if err := errors.Join(err, os.WriteFile(token, []byte(clientToken), 0o600), os.WriteFile(c.admin, []byte(adminToken), 0o600)); err != nil {
		return err
	}
	c.client, err = listclient.New(listclient.Config{
		Servers:    []string{o.scratch.address},
		Dial:       o.servers.goConfig.Dial,
		Token:      adminToken,
		MaxValue:   maxValueBytes,
		Pipeline:   pick(r, 0, 4),
		QueueBytes: pick(r, 0, 64<<10),
	})
	if err != nil {
		return err
	}
	defer c.client.Close()
	if err := c.reboot(ctx); err != nil {
		return err
	}
	if c.first, c.values, err = c.retained(ctx); err != nil {
		return err
	}
	for range 1 + r.IntN(len(copyUses)) {
		use := pick(r, copyUses...)
		o.log.Printf("in the copy: %s", use.name)
		if err = use.do(c, ctx, r); err == nil {
			err = c.compare(ctx)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", use.name, err)
		}
	}
	return nil
}

// reboot kills the server, and starts it with further flags.
func (c *listCopy) reboot(ctx context.Context, flags ...string) error {
	if err := errors.Join(c.kill(c.scratch), c.start(c.scratch, slices.Concat(c.flags, flags)...)); err != nil {
		return err
	}
	return c.awaitServing(ctx, c.scratch)
}

func (c *listCopy) length() uint64 { return c.first + uint64(len(c.values)) }

func (c *listCopy) retained(ctx context.Context) (first uint64, values []value.Value, err error) {
	if _, first, err = c.client.Retention(ctx); err != nil {
		return 0, nil, err
	}
	for e, err := range c.client.List(ctx, first) {
		if err != nil {
			return 0, nil, err
		}
		values = append(values, e.Value)
	}
	return first, values, nil
}

func (c *listCopy) compare(ctx context.Context) error {
	first, values, err := c.retained(ctx)
	if err != nil {
		return err
	}
	return errors.Join(expect("the first index", first, c.first), expectValues(values, c.values))
}

func expect[T comparable](what string, got, want T) error {
	if got != want {
		return fmt.Errorf("%w: %s is %.100s, want %.100s", errInvalidAnswer, what, fmt.Sprint(got), fmt.Sprint(want))
	}
	return nil
}

func expectValues(got, want []value.Value) error {
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return expect(fmt.Sprintf("value %d of the answer", i), got[i], want[i])
		}
	}
	return expect("the number of values", len(got), len(want))
}

func expectError(got, want error) error {
	if !errors.Is(got, want) {
		return fmt.Errorf("%w: the error is %v, want %q", errNotRefused, got, want)
	}
	return nil
}

// drawValues returns from 1 to most values of all kinds, of which the last may be large. They compress badly.
func drawValues(r *rand.Rand, most int) (values []value.Value) {
	noise := func(size int) value.Value {
		var text []byte
		for len(text) < size {
			text = strconv.AppendUint(text, r.Uint64(), 36)
		}
		return value.String(string(text))
	}
	size := pick(r, 10, 50, 1000)
	for range r.IntN(most) {
		object, _ := value.Parse(fmt.Sprintf(`{"n": [%d, null, 1.50], "é": "\n"}`, r.Int64())) // it is valid
		values = append(values, pick(r, value.Int(r.Int64()), object, noise(size)))
	}
	return append(values, noise(pick(r, size, size, largeBytes, maxValueBytes*3/4)))
}

// manyValues fill several chunks.
const manyValues = 8000

// appendMany has many appends in flight while the server crashes. Each must be applied once, in its order.
func (c *listCopy) appendMany(ctx context.Context, r *rand.Rand) error {
	values := drawValues(r, manyValues)
	send := pick(r, c.client.AppendAll, c.beginAll)
	var places []listclient.Position
	sent := make(chan error)
	go func() {
		var err error
		places, err = send(ctx, values)
		sent <- err
	}()
	system.Sleep(ctx, drawMoment(r))
	if err := errors.Join(c.reboot(ctx), <-sent); err != nil {
		return err
	}
	for i, p := range places {
		if err := expect("the index of an append", p.Index, c.length()+uint64(i)); err != nil {
			return err
		}
	}
	c.values = append(c.values, values...)
	return expect("the number of positions", len(places), len(values))
}

// beginAll is AppendAll with Begin and Wait.
func (c *listCopy) beginAll(ctx context.Context, values []value.Value) (places []listclient.Position, err error) {
	var pending []listclient.Pending
	for _, v := range values {
		pending = append(pending, c.client.Begin(ctx, v))
	}
	for _, p := range pending {
		place, err := p.Wait(ctx)
		if err != nil {
			return nil, err
		}
		places = append(places, place)
	}
	return places, nil
}

func (c *listCopy) appendAtomic(ctx context.Context, r *rand.Rand) (err error) {
	values := drawValues(r, 100)
	before := c.length()
	var index uint64
	if r.IntN(2) == 0 {
		index, err = c.client.AppendAtomic(ctx, values...)
	} else {
		index, err = c.client.AppendIf(ctx, before, values...)
	}
	c.values = append(c.values, values...)
	_, again := c.client.AppendIf(ctx, before, values...)
	return errors.Join(err, expect("the index", index, before), expectError(again, listclient.ErrConditionFailed))
}

// appendNumbered repeats an append in a session after a crash: with the same values, and with another one.
func (c *listCopy) appendNumbered(ctx context.Context, r *rand.Rand) error {
	session, err := c.client.OpenSession(ctx, [16]byte(fmt.Appendf(nil, "%016x", r.Uint64())))
	if err != nil {
		return err
	}
	values := drawValues(r, 100)
	for range 2 {
		indexes, err := c.client.AppendIn(ctx, session.ID, 1, values)
		if err != nil {
			return err
		}
		if err := errors.Join(expect("the index", indexes[0], c.length()), c.reboot(ctx)); err != nil {
			return err
		}
	}
	c.values = append(c.values, values...)
	_, err = c.client.AppendIn(ctx, session.ID, uint64(len(values)), drawValues(r, 1))
	return expectError(err, listclient.ErrConflict)
}

// importMany imports a file with interruptions, and then once more after a change of the file.
func (c *listCopy) importMany(ctx context.Context, r *rand.Rand) error {
	values := drawValues(r, manyValues)
	plain := r.IntN(2) == 0
	var lines []string
	for i, v := range values {
		line := v.String()
		if plain {
			line = "line " + line
			values[i] = value.String(line)
		}
		lines = append(lines, line)
	}
	file := c.newPath("import")
	defer os.Remove(file)
	write := func() error { return os.WriteFile(file, []byte(strings.Join(lines, pick(r, "\n", "\r\n"))), 0o644) }
	command := append([]string{"import", c.file, file, "--token-file", c.admin}, largeArgs...)
	if err := write(); err != nil {
		return err
	}
	if _, err := c.fumble(ctx, r, command...); err != nil {
		return err
	}
	c.values = append(c.values, values...)
	lines[r.IntN(len(lines))] = pick(r, `"changed"`, `{"broken`)
	return errors.Join(c.must(ctx, r, command...), write(), c.mustRefuse(ctx, r, command...))
}

// drop drops some values with a trim or with a policy. The last one stays.
func (c *listCopy) drop(ctx context.Context, r *rand.Rand) (err error) {
	count := r.IntN(len(c.values))
	c.first += uint64(count)
	c.values = c.values[count:]
	if r.IntN(2) == 0 {
		_, err = c.client.Trim(ctx, c.first)
	} else {
		err = errors.Join(
			c.must(ctx, r, "retention", c.file, "--entries", strconv.Itoa(len(c.values)), "--token-file", c.admin, "--yes"),
			c.client.SetRetention(ctx, listclient.Retention{}),
		)
	}
	if err != nil || count == 0 {
		return err
	}
	system.Sleep(ctx, pick(r, 0, 2*time.Second)) // the space is freed in the background, which must not harm the other values
	_, err = c.client.Get(ctx, c.first-1)
	return expectError(err, listclient.ErrTrimmed)
}

// runOutOfSpace sets a reserve that no disk has. Appends must fail, and trims must work.
func (c *listCopy) runOutOfSpace(ctx context.Context, r *rand.Rand) error {
	if err := c.reboot(ctx, "--reserve", "1000000000000000000"); err != nil {
		return err
	}
	if err := retry(ctx, func(ctx context.Context) error {
		s, err := c.client.Status(ctx, "")
		return errors.Join(err, expect("full", s.Full, true))
	}); err != nil {
		return err
	}
	_, err := c.client.Append(ctx, value.Int(0))
	return errors.Join(expectError(err, listclient.ErrNoSpace), c.drop(ctx, r), c.reboot(ctx))
}

// exportFolder verifies the store while the server runs, and exports it after a clean stop.
func (c *listCopy) exportFolder(ctx context.Context, r *rand.Rand) error {
	if err := errors.Join(c.must(ctx, r, "inspect", "verify", c.store(c.scratch)), c.stop(c.scratch)); err != nil {
		return err
	}
	export, err := c.run(ctx, r, nil, "export", c.store(c.scratch))
	var want strings.Builder
	for _, v := range c.values {
		fmt.Fprintln(&want, v)
	}
	return errors.Join(err, export.err, expect("the export", string(export.stdout), want.String()), c.reboot(ctx))
}
