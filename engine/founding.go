package engine

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"

	"paxos/internal/core/control"
	"paxos/internal/core/meeting"
	"paxos/internal/discovery"
	"paxos/protocol"
)

// Founding returns the random id that tells this cluster from all others, also from those with the same name and
// addresses. It is 0 until the first leader has had it decided.
func (e *Engine) Founding() protocol.FoundingID {
	if !e.hasJoined() {
		return 0
	}
	return e.node.Founding()
}

// authorizePeer checks a node that connects to this one. Only an authorized one may stop it.
func (e *Engine) authorizePeer(r *http.Request) error {
	if err := e.options.authorize(r); err != nil {
		return err
	}
	if lacksCard(r) {
		return errors.New("a node of release 0.3 or earlier cannot take part in this cluster: " + control.VersionRemedy)
	}
	return e.members.Admit(r)
}

// lacksCard reports whether a member connects without a card, which is the only sign of a release that is too old.
// The transport refuses, and explains, a request that names no member, and one between a node and a Host.
func lacksCard(r *http.Request) bool {
	return r.Header.Get(discovery.SenderHeader) != "" && r.Header.Get(discovery.CardHeader) == "" && r.Header.Get(groupsHeader) == ""
}

const (
	// groupsHeader has short cards of a Host's groups, in JSON, at most maxGroupCards. Each connection has another sample.
	groupsHeader  = "Paxos-Groups"
	maxGroupCards = 64
)

func (e *Engine) shortCard() meeting.Card {
	return meeting.Card{Cluster: e.identity.Cluster, Founding: e.Founding()}
}

// dialPeer connects to another host, once there is a card to present. A group asks for its connections before it runs.
func (h *Host) dialPeer(ctx context.Context, address, at string) (net.Conn, error) {
	select {
	case <-h.empty.Done():
		return h.options.dialAt(ctx, address, at)
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (h *Host) introduce(header http.Header) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var cards []meeting.Card
	for _, e := range h.engines {
		if cards = append(cards, e.shortCard()); len(cards) == maxGroupCards {
			break
		}
	}
	text, _ := json.Marshal(cards) // numbers cannot fail
	header.Set(groupsHeader, string(text))
}

// authorizePeer checks a host that connects to this one. It is refused only if no group can have a use for the connection.
func (h *Host) authorizePeer(r *http.Request) error {
	if err := h.options.authorize(r); err != nil {
		return err
	}
	if lacksCard(r) {
		return errors.New("a host of release 0.4 or earlier cannot take part in these groups: " + control.VersionRemedy)
	}
	var cards []meeting.Card
	_ = json.Unmarshal([]byte(r.Header.Get(groupsHeader)), &cards) // a node without a Host sends none
	h.mu.Lock()
	defer h.mu.Unlock()
	var err error
	for _, card := range cards {
		switch e := h.engines[card.Cluster.String()]; {
		case e == nil:
		case meeting.Meet(e.shortCard(), card).Relation != meeting.Other:
			return nil
		default:
			err = errors.New("the groups of the host are other clusters with the same names")
		}
	}
	return err
}
