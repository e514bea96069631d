package listclient

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"

	"paxos/protocol"
)

// The ids that identify a list.
const (
	clusterID = iota
	foundingID
)

// idHeaders have the server's ids in a response, and the client's in a request.
var idHeaders = [...]struct{ name, of string }{
	clusterID:  {"Paxos-Cluster", "cluster"},
	foundingID: {"Paxos-Founding", "founding"},
}

// Founding returns the founding of the cluster that the client belongs to, or 0 if no response has named it yet.
func (c *Client) Founding() protocol.FoundingID {
	text := c.ids[foundingID].Load()
	if text == nil {
		return 0
	}
	id, err := strconv.ParseUint(*text, 16, 64)
	if err != nil {
		return 0
	}
	return protocol.FoundingID(id)
}

// listIDs has the text of each id; it is empty if the id is unknown.
type listIDs [len(idHeaders)]string

// boundIDs returns the ids of the cluster that the client belongs to.
func (c *Client) boundIDs() (ids listIDs) {
	for i := range ids {
		if id := c.ids[i].Load(); id != nil {
			ids[i] = *id
		}
	}
	return ids
}

// expectCluster adds the wanted ids to a request, or else the client's.
func (c *Client) expectCluster(request http.Header, wanted listIDs) {
	for i, bound := range c.boundIDs() {
		if id := cmp.Or(wanted[i], bound); id != "" {
			request.Set(idHeaders[i].name, id)
		}
	}
}

// checkCluster binds the client to the cluster of its first response. Later requests name that
// cluster, so other servers refuse them; this check is for those that were sent before, or whose headers a proxy has dropped.
func (c *Client) checkCluster(s *server, answer http.Header, wanted listIDs) *Error {
	for i, header := range idHeaders {
		id := answer.Get(header.name)
		if id == "" { // a proxy has dropped it, or the cluster has no founding id yet
			continue
		}
		if wanted[i] != "" && wanted[i] != id {
			return &Error{Code: codeCluster, Outcome: NotDone, Server: s.name, Message: fmt.Sprintf("this server belongs to %s %.20q, the cursor to %.20q; read this list from its start", header.of, id, wanted[i])}
		}
		if c.ids[i].Load() == nil {
			c.ids[i].CompareAndSwap(nil, new(id))
		}
		if bound := *c.ids[i].Load(); bound != id {
			return &Error{Code: codeCluster, Outcome: Unknown, Server: s.name, Message: fmt.Sprintf("this server belongs to %s %.20q, another one to %.20q", header.of, id, bound)}
		}
	}
	return nil
}
