package discovery

import (
	"net/http"
	"testing"

	"paxos/internal/sys/config"
)

func TestWhichCallersAWaitingNodeAsks(t *testing.T) {
	const self, caller = "127.0.0.1:1", "127.0.0.1:2"
	for name, c := range map[string]struct{ peer, cluster, address, want string }{
		"any cluster":        {peer: self, address: caller, want: caller},
		"its cluster":        {peer: self, cluster: "apples", address: caller, want: caller},
		"another cluster":    {peer: self, cluster: "pears", address: caller},
		"it has a peer":      {peer: "127.0.0.1:3", address: caller},
		"an earlier release": {peer: self},
		"a bad address":      {peer: self, address: "127.0.0.1:2/path"},
	} {
		o := Options{Self: self, Peers: []string{c.peer}, Cluster: c.cluster, Patient: true, Caller: new(Caller)}
		o.HearBeforeJoin(&http.Request{Header: http.Header{
			ClusterHeader: {config.NamedCluster("apples").String()},
			addressHeader: {c.address},
		}})
		if got := o.Caller.get(); got != c.want {
			t.Errorf("%s: it asks %q, want %q", name, got, c.want)
		}
	}
}
