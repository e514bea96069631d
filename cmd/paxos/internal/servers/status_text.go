package servers

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/base/stats"
	"paxos/internal/core/control"
	"paxos/internal/core/health"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
	"paxos/server/listclient"
)

// WriteText writes a table of the servers, and warnings below it.
func (v *ClusterView) WriteText(out io.Writer) error {
	furthest := protocol.Instance(0)
	for _, s := range v.Servers {
		if s.Status != nil {
			furthest = max(furthest, s.Status.Decided, s.Status.Applied)
		}
	}
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	versions := cli.Versions{Cluster: v.ClusterVersion, Members: v.Versions}
	fmt.Fprintln(t, "ID\tADDRESS\tROLE\tLEADER\tAPPLIED\tLAG\tLENGTH\tDISK\tUPTIME\tSCRUBBED\tREPAIRS\tRELEASE"+versions.Heading())
	for _, s := range v.Servers {
		fmt.Fprintf(t, "%s\t%s\t%s\n", idOr(s.ID, "-"), s.Address, s.columns(furthest, v.low(s.ID), versions))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	var warnings strings.Builder
	if v.Error != "" {
		fmt.Fprintf(&warnings, "Error: %s.\n", v.Error)
	}
	if v.Leader != 0 {
		warnings.WriteString(cli.RedundancyLine(v.redundancy()))
	}
	if v.leaderStatus().Changing {
		fmt.Fprintln(&warnings, cli.ChangingText)
	}
	warnings.WriteString(versions.Lines(protocol.RoleServer))
	warnings.WriteString(v.front())
	warnings.WriteString(v.fullDisks())
	disks := v.voterDisks()
	warnings.WriteString(v.stoppedAppends(disks))
	warnings.WriteString(v.badLinks())
	lacksData := v.Leader == 0 && v.silence().MissingData() != "" // Err names that cause
	for _, s := range v.Servers {
		if s.Status == nil {
			continue
		}
		awaitsData := lacksData && (s.condition() == health.Behind || s.condition() == health.CutOff)
		if v.foreign(s) {
			fmt.Fprintf(&warnings, "The server at %s has a store of another cluster than the leader's; correct the cluster file, "+
				"mount the right volume, or stop that server and rebuild its store (paxos repair rebuild).\n", s.Address)
		} else if s.sick() && s.condition() == "" && s.Status.ClusterVersion == 0 {
			fmt.Fprintf(&warnings, "Server %s runs release 0.3 or earlier, which this one refuses: %s.\n", s.ID, control.VersionRemedy)
		} else if s.sick() && v.unlisted(s) {
			fmt.Fprintf(&warnings, "The leader does not list server %s as a member; if it should be one, add it (paxos member add).\n", s.ID)
		} else if c := s.condition(); s.sick() && !explained(c, disks) && !s.gains() && !awaitsData {
			fmt.Fprintf(&warnings, "Server %s: %s.\n", s.ID, cmp.Or(s.Status.Problem, cli.ProblemText(c)))
		}
		if c := s.Status.CatchUp; c != nil {
			report := stats.Progress{Percent: c.Percent, Left: time.Duration(c.LeftMillis) * time.Millisecond}
			fmt.Fprintf(&warnings, "Server %s is catching up: %s.\n", s.ID, report)
		}
		if problem := s.Status.Integrity.Problem; problem != "" {
			fmt.Fprintf(&warnings, "Server %s: %s.\n", s.ID, problem)
		}
		if s.Status.OnlyCopy {
			fmt.Fprintf(&warnings, "The disk of server %s may have the only copy of older values: keep it, and start or replace the other full server.\n", s.ID)
		}
	}
	_, err := io.WriteString(out, warnings.String())
	return err
}

// sameTokens is the remedy for servers that refuse each other's token.
const sameTokens = "give all servers the same token files"

// badLinks returns a line for each link that a member reports as bad.
func (v *ClusterView) badLinks() (text string) {
	for _, s := range v.Servers {
		if s.Status == nil || s.Status.Removed {
			continue
		}
		for _, p := range s.Status.Peers {
			var state string
			switch {
			case p.WrongToken:
				text += fmt.Sprintf("Wrong token between server %s and %s: %s.\n", s.ID, p.ID, sameTokens)
				continue
			case p.Connected && p.Bad:
				state = fmt.Sprintf("round trip %.1f s", float64(p.RoundTripMillis)/1000)
			case !p.Connected && v.runs(p.ID): // the table already shows a server that is down
				state = "not connected"
			default:
				continue
			}
			text += fmt.Sprintf("Bad link from server %s to %s: %s, backlog %s.\n", s.ID, p.ID, state, cli.BytesText(p.BacklogBytes))
		}
	}
	return text
}

// runs reports whether a server has answered, and is still a member.
func (v *ClusterView) runs(id protocol.NodeID) bool {
	return slices.ContainsFunc(v.Servers, func(s ServerView) bool { return s.ID == id && s.Status != nil && !s.Status.Removed })
}

// explained reports whether other lines cover a condition. Without a majority that stores
// values, sound servers also fall out of date and lose their leader.
func explained(c health.Condition, d voterDisks) bool {
	return c == health.Recovering || c == health.NoSpace || d.stopAppends() && (c == health.Behind || c == health.CutOff)
}

// gains reports whether a server is merely behind, and will have caught up without help.
func (s *ServerView) gains() bool {
	return s.condition() == health.Behind && s.Status.CatchUp != nil && s.Status.CatchUp.LeftMillis >= 0
}

// front describes what the most advanced server has trimmed, and its policy. It is empty if the list keeps everything.
func (v *ClusterView) front() string {
	var latest listclient.Status
	for _, s := range v.Servers {
		if s.Status != nil && s.Status.Applied > latest.Applied {
			latest = *s.Status
		}
	}
	if latest.First == 0 && latest.Retention == (listclient.Retention{}) {
		return ""
	}
	return fmt.Sprintf("The list begins at index %s. Retention: %s.\n", terminal.Number(latest.First), cli.PolicyText(latest.Retention))
}

// columns returns the cells after ID and ADDRESS.
func (s *ServerView) columns(furthest protocol.Instance, low bool, versions cli.Versions) string {
	if s.Status == nil {
		// tabwriter ends a column at a line without a cell for it.
		cells := "-\t-\t-\t-\t-\t-\t-\t-\t-\t"
		if versions.Shown() {
			cells += "-\t"
		}
		return cells + "no answer: " + s.Error
	}
	st := s.Status
	release, _, _ := strings.Cut(st.Version, " ") // without the details of the build
	return fmt.Sprintf("%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s",
		roleOf(st, low), idOr(st.Leader, "none"), terminal.Number(uint64(st.Applied)), terminal.Number(uint64(furthest-min(furthest, st.Applied))),
		terminal.Number(st.Length), cli.BytesText(st.LogBytes+st.DatabaseBytes), st.Uptime().Truncate(time.Second),
		ago(st.Integrity.ScrubbedAt), terminal.Number(st.Integrity.Repairs), cmp.Or(release, "-")+versions.Cell(s.ID))
}

// ago formats how long ago something happened, if it has.
func ago(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return max(time.Since(t), 0).Truncate(time.Second).String() + " ago"
}

func roleOf(st *listclient.Status, low bool) string {
	switch {
	case st.Removed:
		return "removed"
	case low && st.Leads:
		return "leader, disk full"
	case low:
		return "disk full"
	case st.Leads:
		return "leader"
	case st.Integrity.Recovering:
		return "recovering"
	}
	for _, m := range st.Members {
		switch {
		case m.ID != st.ID:
		case m.Kind == protocol.KindLearner || m.Kind != "" && m.Voter:
			return string(m.Kind)
		case !m.Voter:
			return "catching up"
		}
	}
	if st.CatchUp != nil { // a new member is not in its own list yet
		return "catching up"
	}
	return "follower"
}

// idOr formats an id, or returns none if it is 0.
func idOr(id protocol.NodeID, none string) string {
	if id == 0 {
		return none
	}
	return id.String()
}
