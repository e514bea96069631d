package server

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"strconv"

	"paxos/internal/node"
	"paxos/internal/server/jsonscan"
	"paxos/protocol"
	"paxos/server/listclient"
)

// members handles GET /v1/members. It waits for the barrier, because a joining
// server relies on the response and a removed server knows only old members.
func (x *exchange) members() error {
	q, err := x.query("timeout")
	if err != nil {
		return err
	}
	if err := x.barrier(q); err != nil {
		return err
	}
	return x.replyMembers()
}

func (x *exchange) replyMembers() error {
	st := x.s.engine.Status()
	return x.replyJSON(listclient.Membership{
		Members: memberList(st.Members), Changing: st.Changing, First: memberList(st.First), Cluster: st.Cluster.String(),
	})
}

// memberChange is the body of POST /v1/members.
type memberChange struct {
	add             string              // host:port, or empty
	kind            protocol.MemberKind // of the added server
	remove, replace protocol.NodeID
	promote         protocol.NodeID
	force           bool // remove without a check of the remaining voters
}

// changeMembers handles POST /v1/members.
func (x *exchange) changeMembers() error {
	change, err := x.parseChange()
	if err != nil {
		return err
	}
	ctx, cancel, err := x.waitingOnly()
	if err != nil {
		return err
	}
	defer cancel()
	if err := change.apply(ctx, x.s.engine); err != nil {
		return refused(err)
	}
	return x.replyMembers()
}

// refused returns the failure for an error of a change of members, leader or retention.
// Errors that package node does not define are reasons why the change is not
// possible now. If the context has ended, the outcome of the change is unknown.
func refused(err error) error {
	if !errors.Is(err, node.ErrUnknown) && (errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)) {
		err = fmt.Errorf("%w: %w", node.ErrUnknown, err)
	}
	if f := engineFailure(err); f != nil {
		return f
	}
	return &failure{status: http.StatusConflict, Code: "conflict", Outcome: notDone, Message: err.Error()}
}

func (c memberChange) apply(ctx context.Context, engine Engine) error {
	switch {
	case c.promote != 0:
		return engine.PromoteMember(ctx, c.promote)
	case c.kind != "":
		_, err := engine.AddMemberAs(ctx, c.add, c.kind)
		return err
	case c.force:
		return engine.ForceRemoveMember(ctx, c.remove)
	case c.remove != 0:
		return engine.RemoveMember(ctx, c.remove)
	case c.replace != 0:
		return engine.ReplaceMember(ctx, c.replace, c.add)
	}
	return engine.AddMember(ctx, c.add)
}

func (x *exchange) parseChange() (change memberChange, err error) {
	var s jsonscan.Scanner
	id := func() protocol.NodeID { return protocol.NodeID(s.Uint(1, math.MaxUint32)) }
	err = x.parseBody(&s, []string{`"add"`, `"remove"`, `"replace"`, `"kind"`, `"promote"`, `"force"`}, func(name string) {
		switch name {
		case `"add"`:
			if change.add = s.Text(); !isHostPort(change.add) {
				s.Stop(bad("address must be host:port, not %.80q", change.add))
			}
		case `"remove"`:
			change.remove = id()
		case `"replace"`:
			change.replace = id()
		case `"kind"`:
			if change.kind = protocol.MemberKind(s.Text()); change.kind == "" || !change.kind.Valid() {
				s.Stop(bad("kind must be learner or witness, not %.80q", string(change.kind)))
			}
		case `"promote"`:
			change.promote = id()
		case `"force"`:
			text := string(s.Raw())
			if change.force = text == "true"; !change.force && text != "false" {
				s.Stop(bad("force must be true or false, not %.80q", text))
			}
		}
	})
	if err == nil && !change.valid() {
		err = bad(`expected "add", "remove", "promote", "add" with "kind", "remove" with "force", or "replace" with "add"`)
	}
	return change, err
}

// valid reports whether c is exactly one change.
func (c *memberChange) valid() bool {
	switch {
	case c.force && c.remove == 0:
		return false
	case c.add != "":
		return c.remove == 0 && c.promote == 0 && (c.replace == 0 || c.kind == "")
	case c.replace != 0 || c.kind != "":
		return false
	}
	return (c.remove != 0) != (c.promote != 0)
}

func isHostPort(address string) bool {
	host, port, err := net.SplitHostPort(address)
	n, portErr := strconv.ParseUint(port, 10, 16)
	return err == nil && host != "" && portErr == nil && n > 0
}

// transferLeader handles POST /v1/leader.
func (x *exchange) transferLeader() error {
	var to protocol.NodeID
	var s jsonscan.Scanner
	err := x.parseBody(&s, []string{`"to"`}, func(string) { to = protocol.NodeID(s.Uint(0, math.MaxUint32)) })
	if err != nil {
		return err
	}
	ctx, cancel, err := x.waitingOnly()
	if err != nil {
		return err
	}
	defer cancel()
	if err := x.s.engine.Transfer(ctx, to); err != nil {
		return refused(err)
	}
	x.out = fmt.Appendf(x.out[:0], `{"leader": %v}`+"\n", x.s.engine.Status().Leader)
	return x.reply()
}
