package node

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/node/submit"
	"paxos/internal/transport"
	"paxos/internal/transport/memory"
	"paxos/protocol"
)

// contactLines matches all warnings, and the lines that end them.
var contactLines = regexp.MustCompile(`\[WARN\] +[a-z ]+|in contact with a leader|acknowledgements have resumed`)

func expectContactLines(t *testing.T, who string, log *bytes.Buffer, want ...string) {
	t.Helper()
	if got := contactLines.FindAllString(log.String(), -1); !slices.Equal(got, want) {
		t.Errorf("%s logged %q, want %q", who, got, want)
	}
	for line := range strings.Lines(log.String()) {
		if (strings.Contains(line, "[WARN]") || strings.Contains(line, "started:")) && !strings.Contains(line, "network=wire") {
			t.Errorf("%s does not name its network: %s", who, line)
		}
	}
}

func describeWire() string { return "wire" }

// captureLogs returns the logs of the roles that start later. Read them after the roles have stopped.
func (c *testCluster) captureLogs() map[protocol.Peer]*bytes.Buffer {
	logs := map[protocol.Peer]*bytes.Buffer{}
	c.tune = func(o *Options) {
		logs[o.Self] = new(bytes.Buffer)
		o.Log = hclog.New(&hclog.LoggerOptions{Output: logs[o.Self]})
		o.Timing = Timing{}
		o.Network = describeWire
	}
	return logs
}

func TestEachRoleLogsWhenItIsCutOffAndWhenThatEnds(t *testing.T) {
	inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
		logs := c.captureLogs()
		all := c.startAll(3, 2, 1)
		time.Sleep(2 * statusEvery) // idle and healthy
		c.net.SetFaults(memory.Faults{Loss: 1})
		time.Sleep(4 * statusEvery)
		c.net.SetFaults(memory.Faults{})
		time.Sleep(statusEvery)
		// The others still hear the proposers, as on one host that is cut off.
		for _, acceptor := range all[:2] {
			acceptor.stop()
		}
		time.Sleep(3 * statusEvery)
		for _, r := range all {
			r.stop()
		}
		for peer, log := range logs {
			want := []string{"[WARN]  no contact with a leader", "in contact with a leader"}
			if peer.Role != protocol.RoleAcceptor || peer.ID == 3 {
				want = append(want, want[0])
			}
			expectContactLines(t, fmt.Sprint(peer), log, want...)
		}
	})
}

func TestARoleThatStartsAloneWarnsOnceOfEachSilence(t *testing.T) {
	inSimulatedTime(t, 1, func(t *testing.T, c *testCluster) {
		logs := c.captureLogs()
		acceptor := c.start(protocol.RoleAcceptor, 1)
		time.Sleep(3 * statusEvery)
		proposer := c.start(protocol.RoleProposer, 1)
		time.Sleep(statusEvery)
		proposer.stop()
		time.Sleep(3 * statusEvery)
		acceptor.stop()
		expectContactLines(t, acceptor.name, logs[protocol.Peer{Role: protocol.RoleAcceptor, ID: 1}],
			"[WARN]  received no datagrams", "in contact with a leader", "[WARN]  no contact with a leader")
	})
}

// sizedTransport has another MTU.
type sizedTransport struct {
	transport.Transport
	datagram int
}

func (s sizedTransport) MaxDatagram() int { return s.datagram }

func TestAStalledClientSuspectsJumboFramesAndLogsTheEnd(t *testing.T) {
	for datagram, jumbo := range map[int]bool{1472: false, memory.MaxDatagram: true, 60_000: false} {
		inSimulatedTime(t, 1, func(t *testing.T, c *testCluster) {
			c.startAll(1, 1, 0)
			c.net.SetFaults(memory.Faults{Loss: 1})
			time.AfterFunc(4*statusEvery, func() { c.net.SetFaults(memory.Faults{}) })
			var log bytes.Buffer
			values := 0
			_, err := submit.Run(t.Context(), submit.Options{
				Self: protocol.Peer{Role: protocol.RoleClient, ID: 1}, Cluster: c.cluster, Acceptors: 1, Window: 1, Network: describeWire,
				Transport: sizedTransport{c.net.Join(protocol.GroupClients), datagram}, Log: hclog.New(&hclog.LoggerOptions{Output: &log}),
				Next: func() ([]byte, error) {
					if values++; values > 3 {
						return nil, io.EOF
					}
					return []byte("x"), nil
				},
			})
			must(t, err)
			expectContactLines(t, "the client", &log, "[WARN]  no acknowledgement", "acknowledgements have resumed")
			if strings.Contains(log.String(), "MTU") != jumbo {
				t.Errorf("with datagrams of %d bytes:\n%s", datagram, &log)
			}
		})
	}
}
