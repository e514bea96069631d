package sealed

import (
	"testing"
	"time"

	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/transport"
	"paxos/internal/transport/memory"
	"paxos/protocol"
)

// must ends the test if an error is not nil.
var must = ensure.NoError

const (
	testSecret  = "a secret that only tests know"
	testCluster = protocol.ClusterID(7)
	noon        = uint32(1_800_000_000)
)

func ring(t testing.TB, secret string, cluster protocol.ClusterID) *keyring {
	t.Helper()
	k, err := newKeyring(Secret(secret), cluster)
	must(t, err)
	return k
}

func sealing(t testing.TB) *sealer { return newSealer(ring(t, testSecret, testCluster)) }

// opening returns an opener that remembers the given number of senders.
func opening(t testing.TB, senders int) *opener {
	return &opener{
		keys: ring(t, testSecret, testCluster), senders: newSenders(senders),
		tolerance: 60, self: func() uint64 { return 0 },
	}
}

// expect opens a datagram and fails unless the verdict is the expected one.
func expect(t *testing.T, want verdict, o *opener, group protocol.Group, now uint32, data []byte, what string) {
	t.Helper()
	if _, got := o.open(group, now, data); got != want {
		t.Errorf("%s: verdict %d, want %d", what, got, want)
	}
}

// wrapped returns a transport that seals the datagrams of inner.
func wrapped(t testing.TB, inner transport.Transport, o Options) *Transport {
	t.Helper()
	tr, err := Wrap(inner, o)
	must(t, err)
	t.Cleanup(func() { tr.Close() })
	return tr
}

func options(secret string) Options { return Options{Secret: Secret(secret), Cluster: testCluster} }

// couple returns a sealed sender, a sealed receiver in the acceptors' group,
// and a member without the key, which receives everything.
func couple(t testing.TB) (from, to *Transport, keyless *memory.Member) {
	net := memory.NewNetwork(1)
	from = wrapped(t, net.Join(), options(testSecret))
	to = wrapped(t, net.Join(protocol.GroupAcceptors), options(testSecret))
	return from, to, net.Join(protocol.GroupAcceptors)
}

// receive returns what one call of Receive returns, within 30 seconds.
func receive(t testing.TB, tr transport.Transport) []transport.Datagram {
	t.Helper()
	tr.WakeAt(time.Now().Add(30 * time.Second))
	got, err := tr.Receive(nil)
	must(t, err)
	return got
}

func toAcceptors(data ...string) (out []transport.Datagram) {
	for _, d := range data {
		out = append(out, transport.Datagram{Group: protocol.GroupAcceptors, Data: []byte(d)})
	}
	return out
}
