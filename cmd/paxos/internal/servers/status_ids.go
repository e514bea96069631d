package servers

import (
	"context"
	"net"
	"net/http"
	"strconv"

	"paxos/cmd/paxos/internal/cli"
	"paxos/protocol"
)

// listIDs are the ids that a server reports for its list. 0 means unknown.
type listIDs struct {
	cluster  protocol.ClusterID
	founding protocol.FoundingID
}

// contradict reports whether the ids prove that there are two lists.
func (a listIDs) contradict(b listIDs) bool {
	return knownToDiffer(a.cluster, b.cluster) || knownToDiffer(a.founding, b.founding)
}

func knownToDiffer[ID ~uint64](a, b ID) bool { return a != 0 && b != 0 && a != b }

// recordIDs returns a transport that stores the ids of each response. A listclient.Client ignores those of a status.
func recordIDs(s cli.ListServers, ids *listIDs) http.RoundTripper {
	return idRecorder{ids: ids, next: &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, s.Timeout)
			defer cancel()
			return s.Platform.Dial(ctx, address, address)
		},
		TLSClientConfig:     s.TLS,
		TLSHandshakeTimeout: s.Timeout * 2, // the request times out first
		DisableKeepAlives:   true,
	}}
}

type idRecorder struct {
	ids  *listIDs
	next http.RoundTripper
}

func (r idRecorder) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := r.next.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	id := func(header string) uint64 {
		n, _ := strconv.ParseUint(response.Header.Get(header), 16, 64) // 0 if the server sends none
		return n
	}
	r.ids.cluster = protocol.ClusterID(id("Paxos-Cluster"))
	r.ids.founding = protocol.FoundingID(id("Paxos-Founding"))
	return response, nil
}
