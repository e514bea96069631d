package discovery

import (
	"cmp"
	"context"
	"encoding/json"
	"net"
	"net/http"
	"slices"
	"strconv"

	"paxos/internal/core/meeting"
	"paxos/internal/node"
	"paxos/protocol"
)

const (
	// CardHeader has the sender's meeting.Card, in JSON.
	CardHeader = "Paxos-Origin"
	// SenderHeader and receiverHeader have the sender's member, and the one that it expects at the address, as in package stream.
	SenderHeader   = "Paxos-Sender"
	receiverHeader = "Paxos-Receiver"
)

// takeCard returns the current card of this node, and keeps it for Introduce. It waits until the node runs.
func (p *Identity) takeCard(ctx context.Context) (meeting.Card, error) {
	select {
	case <-p.running:
	case <-ctx.Done():
		return meeting.Card{}, context.Cause(ctx)
	}
	card, err := p.server.Card(ctx)
	if err != nil {
		return card, err
	}
	card.Founding = cmp.Or(card.Founding, p.joined)
	p.card.Store(&card)
	return card, nil
}

// DialAt connects to the host and port in at, where it expects the certificate of the node with the given address.
type DialAt func(ctx context.Context, address, at string) (net.Conn, error)

// Dial returns the function with which the transport of this node connects. The
// transport begins before the node runs, but no connection must go without a card.
func (p *Identity) Dial(dial DialAt) DialAt {
	return func(ctx context.Context, address, at string) (net.Conn, error) {
		if _, err := p.takeCard(ctx); err != nil {
			return nil, err
		}
		return dial(ctx, address, at)
	}
}

// Introduce adds this node's address, and the card that it has last taken, to the header of a request.
func (p *Identity) Introduce(h http.Header) {
	text, _ := json.Marshal(p.card.Load()) // numbers cannot fail
	h.Set(CardHeader, string(text))
	h.Set(addressHeader, p.Self)
}

// cardOf returns the card of a request. The headers of package stream complete it.
func cardOf(r *http.Request) (card meeting.Card) {
	if json.Unmarshal([]byte(r.Header.Get(CardHeader)), &card) != nil {
		card = meeting.Card{}
	}
	number := func(header string, base, bits int) uint64 {
		n, _ := strconv.ParseUint(r.Header.Get(header), base, bits) // 0 is unknown
		return n
	}
	card.Cluster = protocol.ClusterID(number(ClusterHeader, 16, 64))
	card.Member = cmp.Or(card.Member, protocol.NodeID(number(SenderHeader, 10, 32)))
	card.Contact.Expects = protocol.NodeID(number(receiverHeader, 10, 32))
	return card
}

// card returns the card in an answer to the node at the address self.
func (m *membership) card(self string) meeting.Card {
	card := m.Origin
	if card.Member == 0 { // release 0.4 has only the founding id and the bindings there
		card.Cluster = m.Cluster
		card.First = IDs(m.First)
		card.Epoch = m.Epoch
		card.Members = IDs(m.Members)
		card.Used = m.Certain
	}
	card.Contact.Certain = m.Certain
	card.Contact.Expects = m.member(self).ID
	return card
}

// continues reports whether an answer can describe the cluster of a node, at the time of its status or later.
// It needs no card, so it also applies to members whose bindings were dropped.
func (m *membership) continues(st *node.Status) bool {
	if m.Cluster != st.Cluster || m.Epoch < st.Epoch {
		return false
	}
	own := IDs(st.Members)
	if m.Epoch == st.Epoch {
		// No change has followed, so none has removed this node. It is not in its own list while it joins.
		return !m.Certain || st.Changing || slices.Contains(IDs(m.Members), st.Self.ID)
	}
	// Ids ascend and are never reused, so a removed member cannot return.
	return !slices.ContainsFunc(m.Members, func(x node.Member) bool { return x.ID < slices.Max(own) && !slices.Contains(own, x.ID) })
}
