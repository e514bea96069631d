package engine

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"paxos/internal/lab/testbed"
)

// upgrade asks for a connection as member 3, and returns the status and the body of a refusal.
func upgrade(t *testing.T, address, header string) (status int, refusal string) {
	t.Helper()
	conn, err := testbed.NetworkOf(t).Dial(t.Context(), address, address)
	must(t, err)
	defer conn.Close()
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: paxos-peer/1\r\nPaxos-Sender: 3\r\n%s\r\n", PeerPath, header)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	must(t, err)
	body, err := io.ReadAll(response.Body)
	must(t, err)
	return response.StatusCode, string(body)
}

func TestAPeerWithoutACardIsRefusedAsTooOld(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 3)[0]
		n.start()
		host := addressesOf(startHosts(t, 1))[0]
		cluster := fmt.Sprintf("Paxos-Cluster: %s\r\n", n.identity.Cluster)
		for _, c := range []struct {
			name, address, header string
			status                int
			refusal               string
		}{
			{"a node of 0.3", n.options.Self, cluster, http.StatusForbidden, "release 0.3 or earlier cannot take part in this cluster: stop all"},
			{"a node of 0.4", n.options.Self, cluster + `Paxos-Origin: {"founding":0,"stores":null}` + "\r\n", http.StatusSwitchingProtocols, ""},
			{"a host at a node", n.options.Self, "Paxos-Groups: null\r\n", http.StatusForbidden, "other_cluster"},
			{"a host of 0.4", host, "", http.StatusForbidden, "release 0.4 or earlier cannot take part in these groups: stop all"},
			{"a node at a host", host, cluster + "Paxos-Origin: {}\r\n", http.StatusForbidden, "other_cluster"},
		} {
			if status, refusal := upgrade(t, c.address, c.header); status != c.status || !strings.Contains(refusal, c.refusal) {
				t.Errorf("%s: status %d, %s", c.name, status, refusal)
			}
		}
	})
}
