package messages

import (
	"bytes"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/transport"
	"paxos/internal/transport/memory"
	"paxos/internal/transport/sealed"
	"paxos/protocol"
)

const rightKey, wrongKey = "the key of this cluster", "the key of another cluster"

func sealedWith(t *testing.T, key string, inner transport.Transport, cluster protocol.ClusterID) transport.Transport {
	t.Helper()
	tr, err := sealed.Wrap(inner, sealed.Options{Secret: sealed.Secret(key), Cluster: cluster})
	if err != nil {
		t.Fatal(err)
	}
	return tr
}

// proposerSays sends a valid message from a proposer.
func proposerSays(tr transport.Transport, group protocol.Group, cluster protocol.ClusterID) {
	from := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}, Store: 1}
	tr.Send([]transport.Datagram{{Group: group, Data: protocol.AppendMessage(nil, cluster, from, &protocol.PreVote{Round: 1})}})
}

// heardBy returns what an inbox logs after it receives a message. speak and
// listen are the keys of sender and receiver; an empty key disables sealing.
func heardBy(t *testing.T, speak, listen string) string {
	const cluster = 7
	net := memory.NewNetwork(1)
	var speaker, listener transport.Transport = net.Join(), net.Join(protocol.GroupAcceptors)
	if speak != "" {
		speaker = sealedWith(t, speak, speaker, cluster)
	}
	if listen != "" {
		listener = sealedWith(t, listen, listener, cluster)
	}
	in := NewInbox(listener, cluster, protocol.Peer{Role: protocol.RoleAcceptor, ID: 1})
	proposerSays(speaker, protocol.GroupAcceptors, cluster)
	if _, err := in.Receive(); err != nil {
		t.Fatal(err)
	}
	log := new(strings.Builder)
	for range 3 { // the warning is logged only once
		in.Diagnose(hclog.New(&hclog.LoggerOptions{Output: log}))
	}
	return log.String()
}

func TestWhoHasAnotherKeyOrNoneReportsItOnce(t *testing.T) {
	for _, c := range []struct{ name, speak, listen, want string }{
		{"the same key", rightKey, rightKey, ""},
		{"no keys", "", "", ""},
		{"another key", rightKey, wrongKey, "fail authentication"},
		{"only the receiver has a key", "", rightKey, "fail authentication"},
		{"only the sender has a key", rightKey, "", "wrong checksum"},
	} {
		got := heardBy(t, c.speak, c.listen)
		if c.want == "" && got != "" || c.want != "" && (strings.Count(got, c.want) != 1 || !strings.Contains(got, "--key-file")) {
			t.Errorf("%s: logged %q, want %q once", c.name, got, c.want)
		}
	}
}

func TestDatagramsOfAnotherTimeAreSaidToBeThat(t *testing.T) {
	if _, remedy := diagnosis(new(drops), transport.Stats{Stale: 1, Unauthentic: 1}); !strings.Contains(remedy, "clocks") {
		t.Errorf("remedy %q", remedy)
	}
}

func TestBadDatagramsAreCountedAndDropped(t *testing.T) {
	const cluster = 7
	net := memory.NewNetwork(1)
	in := NewInbox(net.Join(protocol.GroupAcceptors), cluster, protocol.Peer{Role: protocol.RoleAcceptor, ID: 1})
	from := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}, Store: 1}
	good := protocol.AppendMessage(nil, cluster, from, &protocol.PreVote{Round: 1})
	change := func(at int, to byte) []byte {
		bad := bytes.Clone(good)
		bad[at] = to
		return bad
	}
	var batch []transport.Datagram
	for _, data := range [][]byte{
		[]byte("no such thing"), change(2, 99), protocol.AppendMessage(nil, cluster+1, from, &protocol.PreVote{Round: 1}),
		good[:20], change(30, 77), protocol.AppendMessage(nil, cluster, from, &protocol.PreVote{}), good,
	} {
		batch = append(batch, transport.Datagram{Group: protocol.GroupAcceptors, Data: data})
	}
	net.Join().Send(batch)
	envelopes, err := in.Receive()
	if err != nil || len(envelopes) != 1 {
		t.Fatalf("%d messages received, %v; want only the valid one", len(envelopes), err)
	}
	if want := (drops{foreign: 1, version: 1, cluster: 1, truncated: 1, checksum: 1, malformed: 1, good: 1}); in.drops != want {
		t.Errorf("counted %+v; want %+v", in.drops, want)
	}
}

func TestSilenceIsLoggedOnceWithTheRemedy(t *testing.T) {
	in := NewInbox(memory.NewNetwork(1).Join(protocol.GroupAcceptors), 7, protocol.Peer{Role: protocol.RoleAcceptor, ID: 1})
	log := new(strings.Builder)
	for range 3 {
		in.Diagnose(hclog.New(&hclog.LoggerOptions{Output: log}))
	}
	if got := log.String(); strings.Count(got, "received no datagrams") != 1 || !strings.Contains(got, "config-file") {
		t.Errorf("logged %q", got)
	}
}

// Where the network drops multicast, a proposer hears only the acceptor on its own host.
func TestAProposerThatHearsTooFewAcceptorsReportsItOnce(t *testing.T) {
	const cluster = 7
	net := memory.NewNetwork(1)
	in := NewInbox(net.Join(protocol.GroupProposers), cluster, protocol.Peer{Role: protocol.RoleProposer, ID: 1})
	acceptorSays := func(id protocol.NodeID) {
		t.Helper()
		from := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleAcceptor, ID: id}, Store: 1}
		data := protocol.AppendMessage(nil, cluster, from, &protocol.PreVoteResponse{Round: 1})
		net.Join().Send([]transport.Datagram{{Group: protocol.GroupProposers, Data: data}})
		if _, err := in.Receive(); err != nil {
			t.Fatal(err)
		}
	}
	in.Network = func() string { return "wire" }
	log := new(strings.Builder)
	diagnose := func() { in.DiagnoseQuorum(hclog.New(&hclog.LoggerOptions{Output: log}), 2) }
	acceptorSays(1)
	acceptorSays(1)
	diagnose()
	diagnose()
	if got := log.String(); strings.Count(got, "too few acceptors") != 1 || !strings.Contains(got, "network=wire acceptors=1") {
		t.Errorf("after one acceptor: logged %q", got)
	}
	in.quorumLogged = false
	log.Reset()
	acceptorSays(2)
	diagnose()
	if log.Len() > 0 {
		t.Errorf("after a majority: logged %q", log)
	}
}
