package servers

import (
	"fmt"
	"slices"
	"strings"

	"paxos/internal/core/health"
	"paxos/protocol"
	"paxos/server/listclient"
)

// trimBytes is the free space below which a server may fail to write a trim, and exit, even with short values.
const trimBytes = 10 << 20

// low reports whether a member's disk is nearly full, according to that member or to the leader.
func (v *ClusterView) low(id protocol.NodeID) bool {
	if own := v.server(id).Status; own != nil && own.Removed {
		return false
	}
	return slices.ContainsFunc(v.Servers, func(s ServerView) bool {
		return s.Status != nil && (s.ID == id && s.Status.Low ||
			slices.ContainsFunc(s.Status.Peers, func(p listclient.Peer) bool { return p.ID == id && p.Low }))
	})
}

// tooFullToTrim reports whether a member is known to have less than trimBytes.
func (v *ClusterView) tooFullToTrim(s ServerView) bool {
	return v.low(s.ID) && s.Status != nil && s.Status.FreeBytes >= 0 && s.Status.FreeBytes < trimBytes
}

// fullDisks names the members whose disks are nearly full.
func (v *ClusterView) fullDisks() (text string) {
	remedy := "free space on it"
	if !slices.ContainsFunc(v.Servers, v.tooFullToTrim) { // every member writes a trim
		remedy += ", or trim the list"
	}
	for _, s := range v.Servers {
		if v.tooFullToTrim(s) {
			text += fmt.Sprintf("The disk of server %s is full: free some space on it before any trim, which could end that server with a failed write.\n", s.ID)
		} else if v.low(s.ID) {
			text += fmt.Sprintf("The disk of server %s is nearly full: %s.\n", s.ID, remedy)
		}
	}
	return text
}

// voterDisks sorts the voters that run by whether they can store a value.
type voterDisks struct {
	majority int
	usable   int // includes voters that are slow or behind: they still vote
	low      int
	hung     []string // ids
}

func (v *ClusterView) voterDisks() voterDisks {
	voters := v.voters()
	d := voterDisks{majority: len(voters)/2 + 1}
	for _, m := range voters {
		switch s := v.server(m.ID); {
		case s.silent:
		case s.Status != nil && health.NeedsRestart(s.condition()):
			d.hung = append(d.hung, m.ID.String())
		case v.low(m.ID):
			d.low++
		default:
			d.usable++
		}
	}
	return d
}

// stopAppends reports whether full or hung disks leave no majority that can store a value.
func (d voterDisks) stopAppends() bool { return d.usable < d.majority && d.low+len(d.hung) > 0 }

// stoppedAppends explains why disks keep appends from succeeding, if they do.
func (v *ClusterView) stoppedAppends(d voterDisks) (text string) {
	switch {
	case slices.ContainsFunc(v.Servers, func(s ServerView) bool { return s.Status != nil && s.Status.Full && !s.Status.Removed }):
		text = "Appends are refused, because no majority of the voters runs and has disk space.\n"
	case d.stopAppends():
		text = "Appends cannot succeed until a majority of the voters is healthy.\n"
	}
	if d.stopAppends() && len(d.hung) > 0 && d.usable+d.low >= d.majority {
		text += fmt.Sprintf("A hung server also blocks trims: stop server %s to let them through.\n", strings.Join(d.hung, " and "))
	}
	return text
}
