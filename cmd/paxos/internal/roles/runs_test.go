package roles

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"paxos/protocol"
)

func TestOnlyOtherRunsOfTheSameClusterAreFound(t *testing.T) {
	cluster := runCluster{ID: protocol.ClusterID(rand.Uint64()), Defaults: true}
	configured, other := runCluster{ID: cluster.ID}, runCluster{ID: cluster.ID + 1}
	const (
		alice     = "4000000001"
		bob       = "4000000002"
		sameAtEnd = "/a folder whose name is longer than the name of a socket may be, so that only its end is told/end"
	)
	acceptor, client := protocol.Peer{Role: protocol.RoleAcceptor, ID: 1}, protocol.Peer{Role: protocol.RoleClient, ID: 1}
	dir, elsewhere := filepath.Join(t.TempDir(), sameAtEnd), filepath.Join(t.TempDir(), sameAtEnd)
	for _, c := range []struct {
		what    string
		cluster runCluster
		user    string
		self    protocol.Peer
		dir     string
		found   string
	}{
		{"the first", cluster, alice, acceptor, dir, ""},
		{"the same user, role, number and folder", cluster, alice, acceptor, dir, ""},
		{"the same number from another folder", cluster, alice, acceptor, elsewhere, "acceptor-1"},
		{"another number from another folder", cluster, alice, protocol.Peer{Role: protocol.RoleAcceptor, ID: 2}, elsewhere, ""},
		{"a client", cluster, alice, client, dir, ""},
		{"a client of the same number from another folder", cluster, alice, client, elsewhere, ""},
		{"the same number from another folder, with a config file", configured, alice, acceptor, elsewhere, "acceptor-1"},
		{"another cluster, with a config file", other, alice, acceptor, elsewhere, ""},
		{"the same there from another folder", other, alice, acceptor, dir, "acceptor-1"},
		{"the same there with default settings", runCluster{ID: other.ID, Defaults: true}, alice, acceptor, dir, "acceptor-1"},
		{"another user's client there", other, bob, client, dir, ""},
		{"another user's client there, with default settings", runCluster{ID: other.ID, Defaults: true}, bob, client, dir, ""},
		{"another user's client with a config file", configured, bob, client, dir, ""},
		{"another user's client", cluster, bob, client, dir, "acceptor-"},
		{"another user's acceptor of the same number", cluster, bob, acceptor, elsewhere, "acceptor-1"},
		{"the first again, as the other user has not entered", cluster, alice, acceptor, dir, ""},
		{"another user's learner", cluster, bob, protocol.Peer{Role: protocol.RoleLearner, ID: 9}, dir, ""},
		{"that user's client, as the cluster is theirs too", cluster, bob, client, dir, ""},
		{"root's client", cluster, "0", client, dir, ""},
		{"root's acceptor", cluster, "0", protocol.Peer{Role: protocol.RoleAcceptor, ID: 3}, dir, ""},
		{"a third user's client, as root's roles serve everyone", cluster, "4000000003", client, dir, ""},
	} {
		t.Setenv("SUDO_UID", c.user)
		r, err := ofOtherUser(c.cluster)
		if c.self != client {
			var leave func()
			r, leave, err = enterRun(c.cluster, c.self, c.dir)
			defer leave()
		}
		if err != nil && !errors.Is(err, syscall.EADDRINUSE) { // all roles here have one process ID
			t.Fatal(err)
		}
		if (r != nil) != (c.found != "") {
			t.Fatalf("%s: %v", c.what, r)
		}
		if r != nil && (r.PID != os.Getpid() || r.User != alice || !strings.Contains(r.Name, c.found) || !strings.HasPrefix(r.Dir, "...") || !strings.HasSuffix(r.Dir, "/end")) {
			t.Errorf("%s: found %s", c.what, r)
		}
	}
}

func TestARoleThatHasLeftMayStartFromAnotherFolder(t *testing.T) {
	cluster := runCluster{ID: protocol.ClusterID(rand.Uint64())}
	for range 2 {
		other, leave, err := enterRun(cluster, protocol.Peer{Role: protocol.RoleAcceptor, ID: 1}, t.TempDir())
		if other != nil || err != nil {
			t.Fatalf("found %v, %v", other, err)
		}
		leave()
	}
}

func TestOfCopiesThatStartTogetherAtMostOneEnters(t *testing.T) {
	cluster := runCluster{ID: protocol.ClusterID(rand.Uint64())}
	var entered atomic.Int32
	var starts sync.WaitGroup
	for range 16 {
		dir := t.TempDir()
		starts.Go(func() {
			other, leave, err := enterRun(cluster, protocol.Peer{Role: protocol.RoleAcceptor, ID: 1}, dir)
			t.Cleanup(leave)
			if other == nil && err == nil {
				entered.Add(1)
			}
		})
	}
	starts.Wait()
	if entered.Load() > 1 {
		t.Errorf("%d have entered", entered.Load())
	}
}
