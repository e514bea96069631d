package torture

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"paxos/protocol"
)

// machineFile is the database of a durable machine of kvnode, which the manual says to delete after a repair.
const machineFile = "machine.json"

// programShape has the flags of kvnode that all nodes of a run share. The seed chooses the state machine (plain,
// Batcher, Durable, or both) and the network (Mount, a listener with or without TLS, a Host with or without a journal).
type programShape struct {
	machine string
	network string
	large   bool
}

func drawShape(r *rand.Rand) programShape {
	return programShape{
		machine: pick(r, "plain", "batcher", "durable", "durable-batcher"),
		network: pick(r, "mount", "listener", "tls", "host", "journal"),
		large:   r.IntN(3) == 0,
	}
}

func (s programShape) hosted() bool { return s.network == "host" || s.network == "journal" }

func (s programShape) args() []string {
	return []string{"--machine", s.machine, "--network", s.network, "--large=" + strconv.FormatBool(s.large)}
}

// foundPreloaded founds the cluster with existing data, perhaps in the folder of a trial start.
// If the founder accepts that, every member must have the data.
func (o *operator) foundPreloaded(ctx context.Context, r *rand.Rand, m *machine) error {
	try := func(flags ...string) error {
		if err := o.start(m, flags...); err != nil {
			return err
		}
		return o.awaitServing(ctx, m)
	}
	for n := range 1 + r.Int64N(50_000) {
		o.list = append(o.list, n+1)
	}
	o.preload = []string{"--preload", strconv.Itoa(len(o.list))}
	flags := o.firstFlags(m)
	if r.IntN(2) == 0 {
		if err := errors.Join(try("--init"), o.stop(m)); err != nil {
			return err
		}
		if err := try(flags...); !errors.Is(err, errExited) {
			return err
		}
		if err := o.erase(m); err != nil {
			return err
		}
	}
	return try(flags...)
}

// setMetadata sets the metadata of a member to a new value.
func (o *operator) setMetadata(ctx context.Context, r *rand.Rand) error {
	m := pick(r, o.machines()...)
	value := strconv.FormatUint(r.Uint64(), 10)
	var id protocol.NodeID
	if o.ask(ctx, m, http.MethodPut, "/metadata", value, &id) != nil {
		o.late[value] = true
		return nil
	}
	o.metadata[id] = value
	return violation(o.checkMetadata(ctx, pick(r, o.machines()...)))
}

// checkMetadata returns nil if a node has the last metadata of every member, and its watcher has seen it.
func (o *operator) checkMetadata(ctx context.Context, m *machine) error {
	if o.servers != nil {
		return nil
	}
	var a struct{ Read, Watched map[protocol.NodeID]string }
	if err := o.get(ctx, m, "/metadata", &a); err != nil {
		return err
	}
	for id, value := range a.Read {
		if value != o.metadata[id] && !o.late[value] {
			return fmt.Errorf("%w: at %s, the metadata of member %d is %q, not %q", errLostValue, m.name, id, value, o.metadata[id])
		}
	}
	if !maps.Equal(a.Read, a.Watched) {
		return fmt.Errorf("at %s, WatchMembers has reported %v, not %v", m.name, a.Watched, a.Read)
	}
	return nil
}

// backUpInProgram lets a node make a backup with Engine.Backup, and restores it.
func (o *operator) backUpInProgram(ctx context.Context, r *rand.Rand) error {
	if err := o.glance(ctx); err != nil {
		return err
	}
	var data []byte
	if o.ask(ctx, pick(r, o.machines()...), http.MethodPost, "/backup", "", &data) != nil {
		return nil
	}
	b := backupFile{path: o.newPath("backup"), least: len(o.list)}
	if err := os.WriteFile(b.path, data, 0o644); err != nil {
		return err
	}
	return o.restoreCopy(ctx, r, b)
}

// startWithWrongOptions starts a node in a way that the manual rules out. It must make no store.
func (o *operator) startWithWrongOptions(ctx context.Context, r *rand.Rand) error {
	m := o.scratch
	// Only a durable machine finds this database, which has outlived its store.
	database := []byte(`{"Position": 7, "Keys": {}}`)
	if err := errors.Join(os.MkdirAll(m.spec.Store, 0o755), os.WriteFile(filepath.Join(m.spec.Store, machineFile), database, 0o644)); err != nil {
		return err
	}
	peers := m.address + "," + o.twin.address
	flags := pick(r,
		[]string{"--init", "--preload", "5", "--peers", peers},
		[]string{"--init", "--witness"},
		[]string{"--init", "--join-later", "--peers", peers},
		[]string{"--init", "--peers", o.twin.address},
		[]string{"--init", "--machine", "durable"},
		[]string{"--join-later", "--peers", peers, "--machine", "durable"},
		[]string{"--init", "--cluster-name", "two words"},
		[]string{"--join"},
		nil,
	)
	if err := o.start(m, append([]string{"--machine", "plain"}, flags...)...); err != nil {
		return err
	}
	if err := o.awaitExit(ctx, m, "its start"); err != nil || o.storeID(m) != 0 {
		return errors.Join(fmt.Errorf("%w: a start with %v", errNotRefused, flags), err)
	}
	return o.erase(m)
}

// askWrongNode sends requests that must fail: those for a list server to a member, whose machine needs
// every command, and those for a member to a node that still waits to be added.
func (o *operator) askWrongNode(ctx context.Context, r *rand.Rand) error {
	waiting := o.scratch
	if err := o.start(waiting, "--join-later", "--peers", o.twin.address); err != nil { // the twin adds no member
		return err
	}
	if err := retry(ctx, func(ctx context.Context) error { return o.get(ctx, waiting, "/v1/list?consistency=local", nil) }); err != nil {
		return fmt.Errorf("a node that waits to be added allows no look at its machine: %w", err)
	}
	member := pick(r, o.homes...)
	const members = "POST /unchecked/v1/members"
	add := fmt.Sprintf(`"add": %q`, waiting.address)
	for _, q := range []struct {
		to         *machine
		line, body string
	}{
		{to: member, line: "POST /unchecked/v1/trim", body: `{"before": 1}`},
		{to: member, line: "POST /unchecked/v1/retention", body: `{"max_entries": 1}`},
		{to: member, line: "PUT /metadata", body: strings.Repeat(".", 1<<10+1)},
		{to: waiting, line: members, body: "{" + add + "}"},
		{to: waiting, line: members, body: `{"kind": "learner", ` + add + "}"},
		{to: waiting, line: members, body: `{"replace": 1, ` + add + "}"},
		{to: waiting, line: members, body: `{"promote": 1}`},
		{to: waiting, line: members, body: `{"remove": 1}`},
		{to: waiting, line: members, body: `{"remove": 1, "force": true}`},
		{to: waiting, line: "POST /unchecked/v1/leader", body: `{"to": 1}`},
		{to: waiting, line: "GET /unchecked/v1/members"},
		{to: waiting, line: "GET /unchecked/readyz"},
		{to: waiting, line: "GET /v1/backup"},
		{to: waiting, line: "POST /backup"},
		{to: waiting, line: "POST /image"},
		{to: waiting, line: "PUT /metadata", body: "value"},
		{to: waiting, line: "PUT /kv/key", body: "value"},
	} {
		method, path, _ := strings.Cut(q.line, " ")
		soon, cancel := context.WithTimeout(ctx, 100*time.Millisecond) // most of these calls wait for the join
		err := o.ask(soon, q.to, method, path, q.body, nil)
		cancel()
		if err == nil {
			return fmt.Errorf("%w: %s %.100s at %s", errNotRefused, q.line, q.body, q.to.name)
		}
	}
	return o.erase(waiting)
}

func (o *operator) takeImage(ctx context.Context, r *rand.Rand) error {
	m := pick(r, o.machines()...)
	var a struct{ Applied, Covered uint64 }
	if o.ask(ctx, m, http.MethodPost, "/image", "", &a) == nil && a.Covered < a.Applied {
		return fmt.Errorf("%w: TakeImage at %s covers %d of %d commands", errFalseSuccess, m.name, a.Covered, a.Applied)
	}
	return nil
}
