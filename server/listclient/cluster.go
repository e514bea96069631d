package listclient

import (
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

// expectCluster adds the client's ids to a request.
func (c *Client) expectCluster(request http.Header) {
	for i, header := range idHeaders {
		if id := c.ids[i].Load(); id != nil {
			request.Set(header.name, *id)
		}
	}
}

// checkCluster binds the client to the cluster of its first response. Later requests name that
// cluster, so other servers refuse them; this check is for those that were sent before.
func (c *Client) checkCluster(s *server, answer http.Header) *Error {
	for i, header := range idHeaders {
		id := answer.Get(header.name)
		if id == "" { // earlier releases send none
			continue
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
