package discovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/core/meeting"
	"paxos/internal/node"
	"paxos/internal/sys/platform"
	"paxos/list"
	"paxos/protocol"
)

const (
	// helpHeader turns a request for the members into a helpRequest, in JSON. Release 0.3
	// ignores it, so the answer to such a request has the header, too.
	helpHeader = "Paxos-Help"
	// helpTimeout limits one request, and checkStep the reading for one copyCheck.
	helpTimeout = 30 * time.Second
	checkStep   = time.Second
)

// helpRequest is what a node with a damaged or lost store asks of a peer. One of the last five fields is set.
type helpRequest struct {
	Cluster  protocol.ClusterID  `json:"cluster"`
	Founding protocol.FoundingID `json:"founding"` // 0: unknown

	Entries  *entriesRequest `json:"entries,omitempty"`
	Check    *copyCheck      `json:"check,omitempty"`
	Sums     *uint64         `json:"sums,omitempty"` // the index for sendSums
	Sessions bool            `json:"sessions,omitempty"`
	Renew    *renewal        `json:"renew,omitempty"`
}

// entriesRequest asks for the first bytes of the entries from an index on, which are the answer.
type entriesRequest struct {
	Member protocol.NodeID  `json:"member"` // the sender
	Store  protocol.StoreID `json:"store"`
	First  uint64           `json:"first"`
	Bytes  int              `json:"bytes"`
}

// copyCheck is how far a peer has read its copy of the list. It answers with the copyCheck after its next step.
type copyCheck struct {
	Begun      bool   `json:"begun"`
	Generation uint32 `json:"generation"` // of the newest image when the check began
	Piece      uint32 `json:"piece"`
	Pieces     uint32 `json:"pieces"` // of that image; an older one that takes its place may have more
	Chunk      uint64 `json:"chunk"`
	Chunks     uint64 `json:"chunks"` // on the disk when the check began
	Whole      bool   `json:"whole"`
}

func (c *copyCheck) count() stats.Work {
	return stats.Work{Done: uint64(c.Piece) + c.Chunk, Total: uint64(max(c.Piece, c.Pieces)) + c.Chunks}
}

// renewal asks for node.Server.RenewMember.
type renewal struct {
	Member  protocol.NodeID `json:"member"`
	Running bool            `json:"running"` // the sender still answers at the member's address
}

// serveHelp answers a helpRequest.
func (t *Tracker) serveHelp(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), helpTimeout)
	defer cancel()
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(helpTimeout)) // otherwise the server's own applies
	w.Header().Set(helpHeader, "1")
	var request helpRequest
	err := json.Unmarshal([]byte(r.Header.Get(helpHeader)), &request)
	own := meeting.Card{Cluster: t.identity.Cluster, Founding: t.node.Founding()}
	switch {
	case err != nil:
		err = Refuse("header %s: %w", helpHeader, err)
	case request.Cluster == 0, meeting.Meet(own, meeting.Card{Cluster: request.Cluster, Founding: request.Founding}).Relation == meeting.Other:
		err = Refuse("it belongs to another cluster")
	case request.Entries != nil:
		err = t.sendEntries(w, request.Entries)
	case request.Check != nil:
		if err = t.checkCopy(ctx, request.Check); err == nil {
			_ = json.NewEncoder(w).Encode(request.Check) // the sender repeats the request
		}
	case request.Sums != nil:
		err = t.sendSums(ctx, w, *request.Sums)
	case request.Sessions:
		err = t.sendSessions(ctx, w)
	case request.Renew != nil:
		err = t.renew(ctx, request.Renew, r.RemoteAddr)
	default:
		err = Refuse("unknown request")
	}
	if IsRefusal(err) {
		http.Error(w, err.Error(), http.StatusConflict)
	} else if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

// sendEntries sends entries of one chunk, to a store that may also fetch them over a connection.
func (t *Tracker) sendEntries(w io.Writer, request *entriesRequest) error {
	if !slices.Contains(t.node.Bindings(), protocol.StoreBinding{Acceptor: request.Member, Store: request.Store}) {
		return Refuse("it does not know this store of member %s", request.Member)
	}
	left := max(request.Bytes, 0)
	err := t.node.View().Read(request.First, t.node, func(first uint64, count int, block []byte) error {
		n, err := w.Write(block[:min(len(block), left)])
		if left -= n; err != nil || left == 0 || (first+uint64(count))%protocol.ChunkEntries == 0 {
			return io.EOF
		}
		return nil
	})
	switch {
	case errors.Is(err, list.ErrTrimmed):
		return Refuse("it no longer has the entries")
	case errors.Is(err, io.EOF):
		return nil
	}
	return err
}

// checkCopy continues to read all that a new member would fetch from this node. What is written after the first step is new, and is left out.
func (t *Tracker) checkCopy(ctx context.Context, c *copyCheck) error {
	if err := t.node.Barrier(ctx); err != nil {
		return err
	}
	st, err := t.node.StatusContext(ctx)
	switch {
	case err != nil:
		return err
	case st.Self.Kind == protocol.KindWitness:
		return node.ErrWitness
	case st.Integrity.Damaged > 0:
		return errNotWhole
	}
	images := t.node.Images()
	if !c.Begun {
		t.node.Evict()
		*c = copyCheck{Begun: true, Generation: images.Newest.Generation, Pieces: images.Newest.Pieces, Chunks: t.node.View().InMemory() / protocol.ChunkEntries}
	}
	c.Chunk = max(c.Chunk, images.Kept)
	for end := time.Now().Add(checkStep); err == nil && !c.Whole && time.Now().Before(end); {
		switch images = t.node.Images(); {
		case images.Newest.Generation < c.Generation: // it was damaged, and the older image takes its place
			c.Generation = images.Newest.Generation
			c.Piece = 0
		case c.Generation == images.Newest.Generation && c.Piece < images.Newest.Pieces:
			_, err = t.node.ImagePiece(c.Generation, c.Piece)
			c.Piece++
		case c.Chunk < c.Chunks:
			_, err = t.node.Chunk(c.Chunk)
			c.Chunk++
		default:
			c.Whole = true
		}
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errNotWhole, err)
	}
	return nil
}

var (
	errNotWhole = errors.New("its own copy is not whole")
	errBusy     = errors.New("is busy or stopping")
)

// renew renews a member, unless a node that needs no rebuild answers at its address. The
// sender may be a forgotten or misconfigured process that only believes to have that address.
func (t *Tracker) renew(ctx context.Context, request *renewal, remote string) error {
	st, err := t.node.StatusContext(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(st.Members, func(m node.Member) bool { return m.ID == request.Member })
	if i < 0 {
		return fmt.Errorf("there is no member %s", request.Member)
	}
	address := st.Members[i].Address
	switch there, err := t.greetAtOnce(ctx, address); {
	case errors.Is(err, errOtherCluster), errors.Is(err, errBusy), errors.Is(err, node.ErrBusy): // none shows that the member is gone, and each may pass
		return err
	case err == nil && !there.Unfit:
		return Refuse("another node runs at %s: check the address of this one", address)
	case err != nil && request.Running:
		return fmt.Errorf("it cannot reach this node: %w", err)
	// The member may only be paused. A Host stays connected while one of its groups is rebuilt, but it answers at once.
	case platform.IsTimeout(err) && t.connected(request.Member):
		return fmt.Errorf("member %s does not answer at %s, but is still connected: %w", request.Member, address, err)
	}
	log := t.log
	if err = t.node.RenewMember(ctx, request.Member); err != nil {
		log = log.With("error", err)
	}
	log.Warn("a member asked to be replaced, to rebuild its store", "member", request.Member, "address", address, "remote", remote)
	return err
}
