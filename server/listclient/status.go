package listclient

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"paxos/protocol"
)

// Status is the status of a server. docs/openapi.yaml describes its fields.
type Status struct {
	ID            protocol.NodeID   `json:"id"`
	Address       string            `json:"address"`
	Version       string            `json:"version"`
	Leads         bool              `json:"leads"`
	Leader        protocol.NodeID   `json:"leader"` // 0: unknown
	Ballot        string            `json:"ballot"`
	Decided       protocol.Instance `json:"decided"`
	Applied       protocol.Instance `json:"applied"`
	Trim          protocol.Instance `json:"trim"`
	Length        uint64            `json:"length"` // of the list
	First         uint64            `json:"first"`  // index of the first retained value
	Retention     Retention         `json:"retention"`
	Sessions      int               `json:"sessions"`
	Waiting       int               `json:"waiting"` // commands that wait for their result
	LogBytes      int64             `json:"log_bytes"`
	DatabaseBytes int64             `json:"database_bytes"`
	FreeBytes     int64             `json:"free_bytes"`          // -1: unknown
	Full          bool              `json:"full"`                // the server rejects appends
	Low           bool              `json:"low,omitempty"`       // this server's own disk is nearly full
	OnlyCopy      bool              `json:"only_copy,omitempty"` // losing this server's disk may lose data
	Removed       bool              `json:"removed"`             // no longer a member; answers nothing else
	StaleMillis   int64             `json:"stale_ms"`            // see Stale; -1: unknown
	UptimeMillis  int64             `json:"uptime_ms"`
	Members       []Member          `json:"members"`
	Changing      bool              `json:"changing,omitempty"` // a change of the voters is pending
	Peers         []Peer            `json:"peers"`
	ReadOnly      bool              `json:"read_only,omitempty"` // this client lacks the token that changes need
	Integrity     Integrity         `json:"integrity"`

	// Condition is "ok", or names why the server cannot do its part.
	Condition string `json:"condition,omitempty"`
	Problem   string `json:"problem,omitempty"` // describes any other condition, with the remedy

	CatchUp *CatchUp `json:"catch_up,omitempty"` // nil unless the server is far behind, and fetches what it lacks

	ClusterVersion int             `json:"cluster_version,omitempty"` // the lowest version that a member can run
	Versions       []MemberVersion `json:"versions,omitempty"`        // of the members that have reported one
}

// CatchUp describes how far a server has caught up.
type CatchUp struct {
	Percent    int   `json:"percent"` // 0 to 99
	LeftMillis int64 `json:"left_ms"` // an estimate; -1: the server does not gain on the others
}

// MemberVersion is what a member last reported of its version. docs/reference/upgrade.md lists the versions.
type MemberVersion struct {
	ID      protocol.NodeID `json:"id"`
	Version int             `json:"version"` // of its release
	TooOld  bool            `json:"too_old"` // it cannot catch up until it is upgraded
}

// Integrity describes the damage to a server's store, and its repair.
type Integrity struct {
	Recovering    bool      `json:"recovering"`           // it may have lost votes, and takes no part in elections
	Damaged       int       `json:"damaged"`              // parts that wait for a repair
	Repairs       uint64    `json:"repairs"`              // in the life of the store, and its rebuilds
	ScrubbedAt    time.Time `json:"scrubbed_at,omitzero"` // end of the scrubber's last full pass
	Problem       string    `json:"problem,omitempty"`    // what the server waits for, and the way out
	NeedsOperator bool      `json:"needs_operator"`       // the problem cannot end by itself
	RebuiltAt     time.Time `json:"rebuilt_at,omitzero"`  // when a rebuild last replaced the store
}

// Stale returns an upper bound on the age of the server's list. Negative: it has not caught up yet.
func (s *Status) Stale() time.Duration { return time.Duration(s.StaleMillis) * time.Millisecond }

// Uptime returns how long the server has been running.
func (s *Status) Uptime() time.Duration { return time.Duration(s.UptimeMillis) * time.Millisecond }

// Member is a server of the cluster.
type Member struct {
	ID      protocol.NodeID `json:"id"`
	Address string          `json:"address"` // host:port
	Voter   bool            `json:"voter"`   // false: still catching up, or a learner
	// Kind is empty for an ordinary member.
	Kind protocol.MemberKind `json:"kind,omitempty"`
}

// Peer is a server's connection to another member.
type Peer struct {
	ID          protocol.NodeID `json:"id"`
	Address     string          `json:"address"`
	Connected   bool            `json:"connected"`
	QueuedBytes int64           `json:"queued_bytes"`
	Shed        uint64          `json:"shed"` // messages dropped because the queue was full

	RoundTripMillis int64 `json:"round_trip_ms,omitempty"` // grows while the peer is silent; 0: unknown, or under 1 ms
	BacklogBytes    int64 `json:"backlog_bytes,omitempty"` // queued or in flight to the peer
	Bad             bool  `json:"bad,omitempty"`           // not connected, or the round trip is 1 s or more
	WrongToken      bool  `json:"wrong_token,omitempty"`   // one of the two servers refuses the other's token

	// Only the leader knows these, from voters.
	Applied protocol.Instance `json:"applied"` // last instance that the peer has applied; 0: unknown
	Low     bool              `json:"low"`     // the peer's disk is nearly full
}

// Membership describes the members of the cluster.
type Membership struct {
	Members  []Member `json:"members"`
	Changing bool     `json:"changing"` // a change is in progress
	First    []Member `json:"first"`    // the initial members
	Cluster  string   `json:"cluster"`  // its id, in 16 hex digits
}

// Status returns the status of server, which is one of Config.Servers, or of any of
// them if server is empty. It retries until ctx ends, at most for Config.GiveUp: to
// detect servers that are down quickly, use a ctx with a deadline.
func (c *Client) Status(ctx context.Context, server string) (Status, error) {
	only, err := c.server(server)
	if err != nil {
		return Status{}, err
	}
	return get[Status](ctx, c, only, statusRequest)
}

var statusRequest = &request{method: http.MethodGet, path: "/v1/status", anyCluster: true}

// Members returns the members of the cluster.
func (c *Client) Members(ctx context.Context) (Membership, error) {
	return get[Membership](ctx, c, nil, &request{method: http.MethodGet, path: "/v1/members"})
}

// AddMember adds the server at an address (host:port) to the cluster. Like the other
// changes, it is not retried if its outcome is unknown; use Members to check the result.
func (c *Client) AddMember(ctx context.Context, address string) (Membership, error) {
	return change[Membership](ctx, c, "/v1/members", map[string]any{"add": address})
}

// AddMemberAs is AddMember for a server of a kind: protocol.KindLearner or protocol.KindWitness.
func (c *Client) AddMemberAs(ctx context.Context, address string, kind protocol.MemberKind) (Membership, error) {
	return change[Membership](ctx, c, "/v1/members", map[string]any{"add": address, "kind": kind})
}

// PromoteMember makes a learner an ordinary member, which votes once it has caught up.
func (c *Client) PromoteMember(ctx context.Context, id protocol.NodeID) (Membership, error) {
	return change[Membership](ctx, c, "/v1/members", map[string]any{"promote": id})
}

// RemoveMember removes a server from the cluster. Unless a majority of the remaining voters is
// reachable and up to date, the error is of class ErrConflict and names the missing members.
func (c *Client) RemoveMember(ctx context.Context, id protocol.NodeID) (Membership, error) {
	return change[Membership](ctx, c, "/v1/members", map[string]any{"remove": id})
}

// ForceRemoveMember is RemoveMember without the check of the remaining voters. Until a majority
// of them runs, the cluster can neither append nor undo the removal, and the call does not complete.
func (c *Client) ForceRemoveMember(ctx context.Context, id protocol.NodeID) (Membership, error) {
	return change[Membership](ctx, c, "/v1/members", map[string]any{"remove": id, "force": true})
}

// ReplaceMember adds the server at an address, waits
// until it votes, and then removes the member id.
func (c *Client) ReplaceMember(ctx context.Context, id protocol.NodeID, address string) (Membership, error) {
	return change[Membership](ctx, c, "/v1/members", map[string]any{"replace": id, "add": address})
}

// Transfer transfers leadership to a member, or to any
// other member if to is 0. It returns the new leader.
func (c *Client) Transfer(ctx context.Context, to protocol.NodeID) (protocol.NodeID, error) {
	answer, err := change[struct{ Leader protocol.NodeID }](ctx, c, "/v1/leader", map[string]any{"to": to})
	return answer.Leader, err
}

// get sends a GET request and decodes the JSON response.
func get[T any](ctx context.Context, c *Client, only *server, r *request) (answer T, err error) {
	body, failed := c.exchange(ctx, only, r)
	if failed != nil {
		return answer, failed.with(NotDone)
	}
	return decode[T](body, NotDone)
}

// change sends a request that is retried only if it certainly was
// not executed. It waits until the deadline of ctx, if there is one.
func change[T any](ctx context.Context, c *Client, path string, fields map[string]any) (answer T, err error) {
	body, _ := json.Marshal(fields) // numbers and strings always have an encoding
	r := &request{method: http.MethodPost, path: path, body: body, once: true}
	body, failed := c.exchange(ctx, nil, r)
	if failed != nil {
		return answer, failed
	}
	return decode[T](body, Done)
}

// patience returns the timeout for a request that must not be repeated.
func (c *Client) patience(ctx context.Context) time.Duration {
	return min(c.cfg.GiveUp, max(timeoutOf(ctx), time.Millisecond))
}

// decode decodes a response. o is the outcome of the request if that fails.
func decode[T any](body []byte, o Outcome) (answer T, err error) {
	if err := json.Unmarshal(body, &answer); err != nil {
		return answer, &Error{Code: codeBadAnswer, Outcome: o, Message: fmt.Sprintf("%.100q", body), Err: err}
	}
	return answer, nil
}
