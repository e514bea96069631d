package roles

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/core/health"
	"paxos/internal/node"
	"paxos/internal/node/survey"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
	"paxos/server/listclient"
)

// Surveyor queries the roles for 'paxos status'.
type Surveyor struct {
	options survey.Options
	network func() string // describes the way of the queries
}

// Surveyor joins the network. The caller must call Close.
func (f *Flags) Surveyor(cmd *cobra.Command) (*Surveyor, error) {
	f.id = observerID()
	s, err := f.resolve(cmd, protocol.RoleClient)
	if err != nil {
		return nil, err
	}
	s.log = s.log.ResetNamed("status")
	return s.surveyor()
}

// Surveyor joins the observer's network once more, as a client. The caller must call Close.
func (o *Observer) Surveyor() (*Surveyor, error) {
	s := o.settings
	s.self.Role = protocol.RoleClient
	s.log = hclog.NewNullLogger() // the observer has logged the warnings about the network
	return s.surveyor()
}

func (s settings) surveyor() (*Surveyor, error) {
	s.groups = append(s.self.Role.Joins(), protocol.GroupProposers) // see survey.Options
	l, err := s.open()
	if err != nil {
		return nil, err
	}
	o := survey.Options{Self: s.self, Cluster: s.cluster, Quorum: s.quorum, Transport: l.transport, Log: s.log}
	if s.config.Peers != nil {
		for i := range s.config.Peers[protocol.GroupAcceptors] {
			o.Seeds = append(o.Seeds, protocol.NodeID(i+1))
		}
	}
	return &Surveyor{options: o, network: l.describe}, nil
}

// Close leaves the network.
func (s *Surveyor) Close() error { return s.options.Transport.Close() }

// Sizes returns the function of survey.Sizes.
func (s *Surveyor) Sizes() func(ctx context.Context, indexes []uint64) ([]float64, error) {
	return survey.Sizes(s.options)
}

// Status returns what the roles report within the timeout.
func (s *Surveyor) Status(ctx context.Context, timeout time.Duration) (*Status, error) {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	found, err := survey.Run(limited, s.options)
	if err != nil {
		return nil, err
	}
	if ctx.Err() != nil { // an acceptor that had no time to answer must not be shown as silent
		return nil, ctx.Err()
	}
	status := newStatus(found, slices.Concat(s.options.Quorum.Members(), s.options.Seeds))
	status.network = s.network()
	return status, nil
}

// Status is the state of the roles, and the output of --json.
type Status struct {
	Leader    protocol.NodeID  `json:"leader"` // a proposer; 0: none
	Acceptors []acceptorStatus `json:"acceptors"`
	Changing  bool             `json:"changing"`
	Full      bool             `json:"full,omitempty"` // values are refused for lack of disk space
	MayFail   int              `json:"may_fail"`       // further acceptors whose failure the cluster survives

	ClusterVersion int                        `json:"cluster_version,omitempty"` // 0: unknown
	Versions       []listclient.MemberVersion `json:"versions,omitempty"`        // of the members, as far as they are known

	network string // through which the query went
}

type acceptorStatus struct {
	ID        protocol.NodeID    `json:"id"`
	Role      string             `json:"role"`
	Applied   *protocol.Instance `json:"applied,omitempty"` // nil: it does not answer
	Error     string             `json:"error,omitempty"`
	Condition node.Condition     `json:"condition,omitempty"`

	reported bool // Condition is its answer, even if it is empty
}

// sick reports whether a member has answered with a condition in which the cluster cannot count on it.
func (a acceptorStatus) sick() bool {
	return a.Role != roleNonMember && a.reported && !health.Dependable(a.Condition)
}

// The values of acceptorStatus.Role.
const (
	roleVoter     = "voter"
	roleJoining   = "joining"
	roleNonMember = "non-member"
	roleUnknown   = "unknown"
)

// newStatus lists the members and all acceptors that answer. If
// the members are unknown, the configured acceptors take their place.
func newStatus(found survey.Result, configured []protocol.NodeID) *Status {
	roles := map[protocol.NodeID]string{}
	others := roleNonMember
	if found.Members == nil {
		others = roleUnknown
		for _, id := range configured {
			roles[id] = roleUnknown
		}
	}
	applied := map[protocol.NodeID]*protocol.Instance{}
	for _, f := range found.Followers {
		applied[f.ID] = &f.Applied
		roles[f.ID] = others
	}
	for _, m := range found.Members {
		roles[m.ID] = roleJoining
		if m.Voter {
			roles[m.ID] = roleVoter
		}
	}
	s := &Status{Leader: found.Leader, Changing: found.Changing, Full: found.Full, ClusterVersion: found.ClusterVersion}
	for _, m := range found.Versions {
		s.Versions = append(s.Versions, listclient.MemberVersion(m))
	}
	for _, id := range slices.Sorted(maps.Keys(roles)) {
		a := acceptorStatus{ID: id, Role: roles[id], Applied: applied[id]}
		a.Condition, a.reported = found.Conditions[id]
		if a.Applied == nil {
			a.Error = "no answer"
		}
		s.Acceptors = append(s.Acceptors, a)
	}
	if s.Leader != 0 {
		_, _, s.MayFail = s.redundancy()
	}
	return s
}

// redundancy counts the voters, those that can do their part, and how many of these may fail.
func (s *Status) redundancy() (voters, healthy, mayFail int) {
	voters, _ = s.count(roleVoter)
	for _, a := range s.Acceptors {
		if a.Role == roleVoter && a.Applied != nil && !a.sick() {
			healthy++
		}
	}
	reach := slices.Repeat([]int{healthy}, healthy) // they need no links to each other
	return voters, healthy, health.Voters{Count: voters, Reach: reach, Full: s.Full, Changing: s.Changing}.MayFail()
}

// count returns how many acceptors have a role, and how many of them answer.
func (s *Status) count(role string) (all, answering int) {
	for _, a := range s.Acceptors {
		if a.Role != role {
			continue
		}
		all++
		if a.Applied != nil {
			answering++
		}
	}
	return all, answering
}

// Err returns why there is no leader, or nil if there is one.
func (s *Status) Err() error {
	if s.Leader != 0 {
		return nil
	}
	return fmt.Errorf("%w (%s)", s.whyNoLeader(), s.network)
}

func (s *Status) whyNoLeader() error {
	voters, answering := s.count(roleVoter)
	_, unknown := s.count(roleUnknown)
	switch {
	case unknown > 0:
		return errors.New("no leader answers")
	case voters == 0:
		return errors.New("no acceptor answers; if they run, use their config file, cluster name, key and interface")
	case answering <= voters/2:
		return fmt.Errorf("no majority: no answer from %d of %d voters; start them", voters-answering, voters)
	case s.Changing && answering < voters:
		return errors.New("no leader: a membership change needs a proposer, and majorities of both the old and the new voters")
	}
	return errors.New("no leader, although a majority of the voters answers; start a proposer, or read its log")
}

// WriteText writes a table of the acceptors, and the leader below it.
func (s *Status) WriteText(out io.Writer) error {
	var furthest protocol.Instance
	for _, a := range s.Acceptors {
		if a.Applied != nil {
			furthest = max(furthest, *a.Applied)
		}
	}
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	versions := cli.Versions{Cluster: s.ClusterVersion, Members: s.Versions}
	fmt.Fprintln(t, "ACCEPTOR\tROLE\tANSWERS\tAPPLIED\tLAG"+versions.Heading())
	for _, a := range s.Acceptors {
		progress := "no\t-\t-"
		if a.Applied != nil {
			progress = fmt.Sprintf("yes\t%s\t%s", terminal.Number(uint64(*a.Applied)), terminal.Number(uint64(furthest-*a.Applied)))
		}
		fmt.Fprintf(t, "%s\t%s\t%s%s\n", a.ID, a.Role, progress, versions.Cell(a.ID))
	}
	leader := "none"
	if s.Leader != 0 {
		leader = "proposer " + s.Leader.String()
	}
	fmt.Fprintln(t, "leader:", leader)
	if s.Changing {
		fmt.Fprintln(t, cli.ChangingText)
	}
	if _, answering := s.count(roleUnknown); answering > 0 {
		fmt.Fprintln(t, "the members could not be read in time; raise --timeout")
	}
	if s.Full {
		fmt.Fprintln(t, "Clients wait, because no majority of the voters runs and has disk space.\n"+
			"Drop old values with 'paxos trim' or 'paxos retention', free space, or start the voters that are down.")
	} else if voters, _ := s.count(roleVoter); s.Leader != 0 && voters > 0 {
		fmt.Fprint(t, cli.RedundancyLine(s.redundancy()))
	}
	for _, a := range s.Acceptors {
		if a.sick() && (s.Leader != 0 || a.Condition != health.CutOff) { // without a leader, all are
			fmt.Fprintf(t, "Acceptor %s: %s.\n", a.ID, cli.ProblemText(a.Condition))
		}
	}
	fmt.Fprint(t, versions.Lines(protocol.RoleAcceptor))
	return t.Flush()
}
