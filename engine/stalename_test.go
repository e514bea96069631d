package engine

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/needs"
)

// namedAddresses returns addresses with a host name.
func namedAddresses(t *testing.T, count int) (names []string) {
	for _, address := range freeAddresses(t, count) {
		names = append(names, strings.Replace(address, "127.0.0.1", "localhost", 1))
	}
	return names
}

func TestTwoNodesWorkTogetherIfOneResolvesTheOther(t *testing.T) {
	t.Parallel()
	for kind, start := range map[string]func(*testing.T, []string) []*testNode{
		"nodes": func(t *testing.T, names []string) []*testNode {
			nodes := nodesAt(t, names)
			startAll(nodes)
			return nodes
		},
		"hosts": func(t *testing.T, names []string) []*testNode {
			return startGroup(t, startHostsAt(t, names, false), "g")
		},
	} {
		for fault, wrong := range map[string]func(names []string) string{
			"nothing listens there": func([]string) string { return "127.0.0.1:1" },
			"another member":        func(names []string) string { return names[2] },
			"the resolver hangs":    func([]string) string { return "" },
		} {
			t.Run(kind+"/"+fault, simulated(func(t *testing.T) {
				names := namedAddresses(t, 3)
				network := testbed.NetworkOf(t)
				network.Misdirect(names[0], names[1], wrong(names))
				nodes := start(t, names)
				propose(t, nodes[2], "a")
				must(t, nodes[2].Stop())
				propose(t, nodes[0], "b")

				network.Partition(names[0])
				time.Sleep(time.Second) // the third node's connection by name must be recent
				network.Heal()
				began := time.Now()
				propose(t, nodes[0], "c")
				if took := time.Since(began); took > 5*time.Second {
					t.Errorf("the first command after a partition took %v", took)
				}
				agree(t, nodes[:2], 3)
			}))
		}
	}
}

func TestDiallingBackKeepsTheChecksOfAName(t *testing.T) {
	t.Parallel()
	named := x509.Certificate{DNSNames: []string{"localhost"}}
	for name, c := range map[string]struct {
		cert      x509.Certificate
		ownDial   bool
		connected bool
	}{
		"a certificate for the name":       {cert: named, connected: true},
		"a certificate for the IP address": {cert: x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}},
		"the program dials":                {cert: named, ownDial: true},
	} {
		t.Run(name, simulated(func(t *testing.T) {
			names := namedAddresses(t, 3)
			network := testbed.NetworkOf(t)
			network.Misdirect(names[0], names[1], "")
			nodes := nodesAt(t, names)
			ca := needs.NewAuthority(t, "ca")
			for i, template := range []x509.Certificate{named, c.cert, named} {
				cert, key := ca.Sign("node", &template)
				nodes[i].options.ServeTLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{cert.Raw}, PrivateKey: key}}}
				nodes[i].options.DialTLS = &tls.Config{RootCAs: ca.Pool()}
			}
			nodes[2].options.DialTLS.InsecureSkipVerify = true // it reaches the second node by name with any certificate
			if c.ownDial {
				nodes[0].options.Dial = byName((&Options{Dir: t.TempDir(), Self: names[0]}).dialAt)
			}
			startAll(nodes)
			time.Sleep(time.Minute)
			if p := nodes[0].Peers()[0]; !p.Heard || p.Connected != c.connected || p.Connected != (p.LastError == "") || p.Reconnects > 0 {
				t.Errorf("got %+v", p)
			}
		}))
	}
}
