package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"paxos/internal/lab/testutil/compat"
	"paxos/internal/recovery"
	"paxos/internal/sys/config"
)

// format1Command returns the n-th command in the fixture's store. Every 500th is long.
func format1Command(n int) []byte {
	c := fmt.Appendf(nil, "%c command %d", 'a'+n%26, n)
	if n%500 == 0 {
		for r := rand.New(rand.NewPCG(uint64(n), 1)); len(c) < 2000; {
			c = append(c, byte(r.Uint32()))
		}
	}
	return c
}

// format1Node returns the node whose store is in the fixture.
func format1Node(t *testing.T, dir string) *testNode {
	return &testNode{t: t, machine: &registers{}, options: Options{
		Dir: dir, Self: "127.77.0.1:5002", SnapshotBytes: 20000, CheckpointBytes: 10000,
	}}
}

// goesOn starts the node twice and checks each time that it
// has applied the expected commands, including a new one.
func goesOn(t *testing.T, n *testNode, last int) {
	t.Helper()
	want := &registers{}
	for i := 1; i <= last; i++ {
		want.Apply(format1Command(i))
	}
	for range 2 {
		n.start()
		last++
		want.Apply(format1Command(last))
		if _, err := n.Propose(patient(t), format1Command(last)); err != nil {
			t.Fatal(err)
		}
		if got := n.machine.state; !reflect.DeepEqual(got, want.state) {
			t.Errorf("%d commands are applied, digest %x; want %d, %x", got.Count, got.Digest, want.Count, want.Digest)
		}
		n.stop()
	}
}

func TestAnEngineOpensTheStoresOfFormat1(t *testing.T) {
	simulate(t, func(t *testing.T) {
		dir := compat.Unpack(t, "engine")
		goesOn(t, format1Node(t, filepath.Join(dir, "clean", "node-1")), 3000)
		goesOn(t, format1Node(t, filepath.Join(dir, "killed", "node-1")), 3100)
	})
}

func TestAnEngineContinuesWithABackupOfFormat1(t *testing.T) {
	simulate(t, func(t *testing.T) {
		dir := compat.Unpack(t, "engine")
		source, err := recovery.OpenBackup(filepath.Join(dir, "machine.backup"))
		must(t, err)
		defer source.Close()
		restored := filepath.Join(dir, "restored")
		folder, err := recovery.Take(restored)
		must(t, err)
		n := format1Node(t, restored)
		n.options.Cluster = "restored"
		found := recovery.Foundation{
			Folder: folder, Address: n.options.Self, Name: "restored", Cluster: config.Servers(nil).ClusterID("restored"), Source: source, Now: time.Unix(1, 0),
		}
		plan := &recovery.Plan{}
		err = found.Plan(t.Context(), plan, nil)
		if err == nil {
			err = plan.Do(t.Context(), t.Logf)
		}
		must(t, errors.Join(err, folder.Close()))
		goesOn(t, n, 3000)
	})
}
