package engine

import (
	"net/http"
	"testing"

	"paxos/internal/discovery"
)

// A web page whose host name resolves to a node's address may send that node any header.
func TestWebPagesNeitherMoveMembersNorGetBackups(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		n.start()
		other := n.Status().Cluster.String() + " 1 127.0.0.1:1"
		for _, c := range []struct {
			handler http.Handler
			path    string
		}{{n.PeerHandler(), PeerPath + "?" + discovery.Query}, {n.BackupHandler(), BackupPath}} {
			address := freeAddresses(t, 1)[0]
			serve(t, address, &http.Server{Handler: c.handler})
			r, err := http.NewRequestWithContext(patient(t), http.MethodGet, "http://"+address+c.path, nil)
			must(t, err)
			r.Host = "page.example"
			r.Header.Set("Accept-Language", "en")
			r.Header.Set(discovery.MovedHeader, other)
			answer, err := caller(t, "", nil).RoundTrip(r)
			must(t, err)
			answer.Body.Close()
			if answer.StatusCode != http.StatusForbidden || answer.Header.Get("Content-Type") != "application/json" {
				t.Errorf("%s: %s", c.path, answer.Status)
			}
		}
	})
}
