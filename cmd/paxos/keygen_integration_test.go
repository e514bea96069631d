//go:build integration

package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/testutil/needs"
	"paxos/internal/sys/config"
	"paxos/internal/transport"
	"paxos/internal/transport/multicast"
	"paxos/internal/transport/sealed"
	"paxos/protocol"
)

// attacker is a process on the same network that has everything but the
// key. It receives all datagrams, repeats them, and sends forged ones.
type attacker struct {
	t       *testing.T
	tr      transport.Transport
	foreign transport.Transport // the same sockets, with another key
	cluster protocol.ClusterID
	leader  protocol.Sender // a proposer that was seen
	out     []transport.Datagram
	said    int
}

// attack starts an attacker that runs until the test ends.
func (r roleCluster) attack() {
	r.t.Helper()
	conf, err := config.Load(nil, r.ConfigPath())
	ok(r.t, err)
	tr, err := multicast.Open(multicast.Options{Groups: conf.Groups, Interface: "lo", Join: []protocol.Group{
		protocol.GroupClients, protocol.GroupProposers, protocol.GroupAcceptors, protocol.GroupLearners,
	}})
	ok(r.t, err)
	a := &attacker{t: r.t, tr: tr, cluster: conf.ClusterID("")}
	if a.foreign, err = sealed.Wrap(tr, sealed.Options{Secret: sealed.Secret(attackersKey), Cluster: a.cluster}); err != nil {
		r.t.Fatal(err)
	}
	done := make(chan struct{})
	go func() { defer close(done); a.run() }()
	r.t.Cleanup(func() { tr.Close(); <-done })
}

// mostSaid limits the attacker's datagrams, so that the test is not just a flood.
const mostSaid = 100_000

func (a *attacker) run() {
	for a.said < mostSaid {
		heard, err := a.tr.Receive(nil)
		if err != nil {
			return // closed
		}
		for _, d := range heard {
			a.repeat(d)
			a.forge(d)
		}
		a.said += len(a.out)
		a.tr.Send(a.out)
		a.foreign.Send(a.out)
		a.out = a.out[:0]
	}
}

// repeat sends a datagram again, to its own group and to all others.
func (a *attacker) repeat(d transport.Datagram) {
	for g := range protocol.Group(protocol.Groups) {
		a.out = append(a.out, transport.Datagram{Group: g, Data: d.Data})
	}
}

// forge sends messages to each acceptor in the name of a proposer: that its store is
// not the bound one, which would stop the acceptor, and that a much higher ballot
// leads. It sends them without a trailer, and with the trailer of another datagram.
func (a *attacker) forge(d transport.Datagram) {
	from, _, err := protocol.Peek(a.cluster, d.Data)
	if err != nil {
		return
	}
	if from.Role == protocol.RoleProposer {
		a.leader = from
	}
	if from.Role != protocol.RoleAcceptor || a.leader.ID == 0 {
		return
	}
	high := protocol.Ballot{Round: 1 << 40, Proposer: a.leader.ID, Incarnation: 1}
	for _, m := range []protocol.Message{
		&protocol.StoreMismatch{Acceptor: from.ID, Store: from.Store, Pinned: 1},
		&protocol.Prepare{Ballot: high},
		&protocol.Heartbeat{Ballot: high, Decided: 1 << 40, Round: 1},
	} {
		plain := protocol.AppendMessage(nil, a.cluster, a.leader, m)
		spliced := append(bytes.Clone(plain), d.Data[len(d.Data)-sealed.Trailer:]...)
		for _, data := range [][]byte{plain, spliced} {
			a.out = append(a.out, transport.Datagram{Group: protocol.GroupAcceptors, Data: data})
		}
	}
}

func TestAgainstAKeyOutsidersAndReplaysDoNoHarmAndTheWrongKeyIsNamed(t *testing.T) {
	needs.LongRun(t)
	r := prepared(t, "key_file paxos.key\n")
	r.start(protocol.RoleAcceptor, 1)
	r.start(protocol.RoleAcceptor, 2)
	wrong, err := r.Start(protocol.RoleAcceptor, 3, "--key-file", filepath.Join(r.Dir(), "other.key"))
	ok(t, err)
	ok(t, r.WaitStarted(r.ctx)) // the attack is limited, and begins once a proposer is seen
	r.attack()
	r.start(protocol.RoleProposer, 1)
	r.start(protocol.RoleLearner, 1)
	if _, err := r.WaitLeader(r.ctx, time.Time{}); err != nil {
		t.Fatal(err)
	}
	r.submit(numbers(1, 1000))
	if got := r.printed(1, 1000); got != numbers(1, 1000) {
		t.Errorf("the learner printed %d lines, not the 1000 that were sent", strings.Count(got, "\n"))
	}
	err = r.Wait(r.ctx, "the warning of the acceptor with another key", func() (bool, error) {
		log, err := os.ReadFile(wrong.Log)
		return bytes.Contains(log, []byte("received only datagrams that fail authentication")), err
	})
	if err != nil {
		t.Error(err)
	}
	if err := r.Stop(); err != nil {
		t.Error(err)
	}
	for id := 1; id <= 2; id++ {
		if got := r.refused(protocol.RoleAcceptor, id); got.Unauthentic == 0 || got.Replayed == 0 {
			t.Errorf("acceptor %d has refused %+v, want forged and replayed datagrams", id, got)
		}
	}
}

// refused returns the counts of refused datagrams that a role logs when it stops.
func (r roleCluster) refused(role protocol.Role, id int) (counts struct{ Unauthentic, Replayed uint64 }) {
	r.t.Helper()
	log, err := os.ReadFile(r.LogPath(role, id))
	ok(r.t, err)
	for line := range bytes.Lines(log) {
		if bytes.Contains(line, []byte(`"@message":"stopped"`)) {
			ok(r.t, json.Unmarshal(line, &counts))
		}
	}
	return counts
}

// The test above proves something only if the same attack succeeds without a key.
func TestWithoutAKeyTheSameOutsiderEndsAnAcceptor(t *testing.T) {
	r := prepared(t, "")
	r.attack()
	acceptor := r.start(protocol.RoleAcceptor, 1)
	acceptor.ExpectExit()
	r.start(protocol.RoleAcceptor, 2).ExpectExit()
	r.start(protocol.RoleProposer, 1).ExpectExit()
	select {
	case <-acceptor.Done():
		if code := acceptor.ExitCode(); code != cli.ExitRefused {
			t.Errorf("it ended with exit code %d, want %d: %s", code, cli.ExitRefused, acceptor.LogTail())
		}
	case <-r.ctx.Done():
		t.Error("the attacker does no harm, with or without a key")
	}
}
