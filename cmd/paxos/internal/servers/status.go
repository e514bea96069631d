package servers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/roles"
	"paxos/internal/config"
	"paxos/internal/silent"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
	"paxos/server/listclient"
)

// statusFlags are the flags of status.
type statusFlags struct {
	roles.Target
	watch bool
	json  bool
}

// statusTimeout is how many seconds a server may take to answer before it counts as silent.
// statusEvery is the interval of --watch.
const (
	statusTimeout = 2
	statusEvery   = time.Second
)

// NewStatus returns the command "status".
func NewStatus() *cobra.Command {
	var f statusFlags
	cmd := &cobra.Command{
		Use:   "status [FILE]",
		Short: "Show the status of list servers or multicast roles",
		Long: `Show the status of list servers or multicast roles.

With the cluster FILE of list servers, it prints one line per server, with its role, the
leader that it follows, the last applied instance, the lag (LAG, in instances behind the most
advanced server), the size of its store, when the scrubber last read all of it, and how many
damaged parts were repaired. Lines below the table report the first index and the retention
of a trimmed list, whose disk is nearly full, what a damaged server waits for and, in a
cluster with a witness, that only one full server is up to date.

Each bad link between two servers also has a line, with its round trip and its backlog. A link
is bad if it is not connected, or its round trip is 1 s or more. Bad links do not change the
exit code. In JSON, see "bad", "round_trip_ms" and "backlog_bytes" in each server's "peers".

With --json it prints {"leader":1,"servers":[{"id":1,"address":"n1:5000","status":{...}}]}.
A server that does not answer has "error" in place of "status". The id is 0 if no server
knows it.

If several servers lead, they have different lists if their cluster or founding ids differ, or
if two of them complete a linearizable read. The command then fails, and in JSON the leader is 0
and "error" names them. An overlap of leaders during an election is not a failure.

With --config, it prints one line per acceptor of the multicast roles, with its role (voter,
joining, non-member or unknown), whether it answers, the last applied instance and the lag.
The leading proposer is below the table. It needs neither a leader nor a majority, and waits
for --timeout only if an answer is missing.

With --json it then prints
{"leader":1,"acceptors":[{"id":1,"role":"voter","applied":7}],"changing":false}.
An acceptor that does not answer has "error" in place of "applied". The leader is 0 if there
is none.

In both tables, VERSION is the version of the member's release. The lines below have the
cluster version, which is the lowest that a member can run, the members that are too old to
catch up, and those with --hold-version. In JSON these are "cluster_version":1 and
"versions":[{"id":1,"version":3,"hold":1,"too_old":false}]. List servers report versions only
if at least one of them runs version 3 or later.`,
		Example: `  paxos status servers
  paxos status servers --watch
  paxos status servers --json
  paxos status --config paxos.conf`,
		Annotations: cli.ExitsTo(cli.ExitUsage).With(cli.ExitFailed, "no majority of the voters has the same leader, or servers lead different lists"),
		RunE:        cli.Action(f.run),
	}
	f.Register(cmd)
	timeout := cmd.Flags().Lookup("timeout")
	timeout.DefValue = strconv.Itoa(statusTimeout)
	f.Servers.Timeout = statusTimeout
	cmd.Flags().BoolVarP(&f.watch, "watch", "w", false, "refresh every second")
	cmd.Flags().BoolVar(&f.json, "json", false, "print the result in JSON")
	return cmd
}

// statusReport is the status of list servers or of multicast roles.
type statusReport interface {
	cli.TextReport
	// Err returns why the cluster has no leader, or nil if it has one.
	Err() error
}

func (f *statusFlags) run(cmd *cobra.Command, args []string) error {
	if err := f.Check(cmd, args); err != nil {
		return err
	}
	if len(args) == 0 {
		return f.showRoles(cmd)
	}
	s, err := f.Servers.Resolve(args[0])
	if err != nil {
		return err
	}
	return f.show(cmd, func() (statusReport, error) { return new(clusterStatus(cmd.Context(), s)), cmd.Context().Err() })
}

func (f *statusFlags) showRoles(cmd *cobra.Command) error {
	timeout, err := cli.TimeoutOf(f.Servers.Timeout)
	if err != nil {
		return err
	}
	s, err := f.Roles.Surveyor(cmd)
	if err != nil {
		return err
	}
	defer s.Close()
	return f.show(cmd, func() (statusReport, error) { return s.Status(cmd.Context(), timeout) })
}

// show prints the result of query once, or repeatedly with --watch.
func (f *statusFlags) show(cmd *cobra.Command, query func() (statusReport, error)) error {
	out := cmd.OutOrStdout()
	for {
		view, err := query()
		if err != nil && f.watch {
			return cli.IgnoreIfStopped(cmd.Context(), err)
		} else if err != nil {
			return cli.ReadableCancel(err)
		}
		if f.watch && terminal.Is(out) && !f.json {
			fmt.Fprint(out, "\x1b[H\x1b[J") // cursor home, clear screen
		}
		if f.json {
			err = json.NewEncoder(out).Encode(view)
		} else {
			err = view.WriteText(out)
		}
		if !f.watch {
			return cmp.Or(cli.IgnoreClosedOutput(err), view.Err())
		}
		if err != nil {
			return cli.IgnoreClosedOutput(err)
		}
		if !terminal.Is(out) && !f.json {
			fmt.Fprintln(out)
		}
		select {
		case <-cmd.Context().Done():
			return nil
		case <-time.After(statusEvery):
		}
	}
}

// ClusterView is the state of the servers as they report it.
type ClusterView struct {
	Leader  protocol.NodeID `json:"leader"` // known to a majority of the voters; 0: none
	Servers []ServerView    `json:"servers"`
	Error   string          `json:"error,omitempty"` // names the leaders of different lists

	ClusterVersion int                        `json:"cluster_version,omitempty"` // 0: unknown
	Versions       []listclient.MemberVersion `json:"versions,omitempty"`        // of the members, as far as they are known
}

// ServerView is what status reports about one server.
type ServerView struct {
	ID      protocol.NodeID    `json:"id"` // 0: unknown, and the server does not answer
	Address string             `json:"address"`
	Error   string             `json:"error,omitempty"`  // why there is no status
	Status  *listclient.Status `json:"status,omitempty"` // as GET /v1/status has it
	silent  bool               // Error means that no answer came
	ids     listIDs            // that came with Status
}

// clusterStatus queries all servers concurrently: first those in the file, then members that are not in it.
func clusterStatus(ctx context.Context, s cli.ListServers) ClusterView {
	var v ClusterView
	for _, server := range s.All {
		v.Servers = append(v.Servers, ServerView{ID: server.ID, Address: server.Address()})
	}
	queryAll(ctx, s, v.Servers)
	named := len(v.Servers)
	for _, m := range v.members() {
		if !slices.ContainsFunc(v.Servers, func(s ServerView) bool { return config.SameAddress(s.Address, m.Address) }) {
			v.Servers = append(v.Servers, ServerView{ID: m.ID, Address: m.Address})
		}
	}
	queryAll(ctx, s, v.Servers[named:])
	v.fillMissingIDs()
	v.mergeVersions()
	if v.Error = differentLists(ctx, s, v.Servers); v.Error == "" {
		v.Leader = v.leader()
	}
	return v
}

func queryAll(ctx context.Context, s cli.ListServers, views []ServerView) {
	var asked sync.WaitGroup
	for i := range views {
		asked.Go(func() { queryStatus(ctx, s, &views[i]) })
	}
	asked.Wait()
}

// clientOf returns a client of one server. It does not retry, because a server that is
// silent now must be shown as silent. The transport may be nil.
func clientOf(s cli.ListServers, address string, transport http.RoundTripper) (*listclient.Client, error) {
	return listclient.New(listclient.Config{
		Servers: []string{address}, Token: s.Token, TLS: s.TLS, Transport: transport, Dial: platform.DialContext,
		Timeout: s.Timeout, DialTimeout: s.Timeout, GiveUp: time.Nanosecond,
	})
}

// queryStatus queries a server once.
func queryStatus(ctx context.Context, s cli.ListServers, v *ServerView) {
	c, err := clientOf(s, v.Address, recordIDs(s, &v.ids))
	if err != nil {
		v.Error = err.Error()
		return
	}
	defer c.Close()
	status, err := c.Status(ctx, "")
	if err != nil {
		v.Error, v.silent = plainReason(err), noAnswer(err)
		return
	}
	v.ID, v.Status = status.ID, &status
}

// noAnswer reports whether a server could not be reached or did not answer. A server that
// rejects a token or a certificate did answer.
func noAnswer(err error) bool {
	if network, ok := errors.AsType[*net.OpError](err); ok {
		return network.Op != "remote error" // crypto/tls uses this Op for an alert from the peer
	}
	return errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// plainReason returns an error without the address, which has its own column.
func plainReason(err error) string {
	var network *net.OpError
	var answered *listclient.Error
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded):
		return "timed out"
	case outOfDate(err) != "":
		return outOfDate(err)
	case errors.As(err, &network):
		return network.Err.Error()
	case errors.As(err, &answered):
		answered.Server = ""
		return answered.Error()
	}
	return err.Error()
}

// fillMissingIDs gives servers that do not answer the id that other servers list for their address, or
// 0. Their position in the file is not their id after a membership change.
func (v *ClusterView) fillMissingIDs() {
	members := v.members()
	for i := range v.Servers {
		s := &v.Servers[i]
		if s.Status != nil {
			continue
		}
		s.ID = 0
		for _, m := range members {
			if config.SameAddress(m.Address, s.Address) {
				s.ID = m.ID
			}
		}
	}
}

// members returns the members that the servers list, with duplicates.
func (v *ClusterView) members() (all []listclient.Member) {
	for _, s := range v.Servers {
		if s.Status != nil {
			all = append(all, s.Status.Members...)
		}
	}
	return all
}

// leader returns the server that a majority of the voters, in that server's list of members,
// considers the leader. It returns 0 if there is none.
func (v *ClusterView) leader() protocol.NodeID {
	for _, s := range v.Servers {
		if s.Status == nil || !s.Status.Leads {
			continue
		}
		voters, agree := 0, 0
		for _, m := range s.Status.Members {
			if !m.Voter {
				continue
			}
			if voters++; v.follows(m.ID, s.ID) {
				agree++
			}
		}
		if agree > voters/2 {
			return s.ID
		}
	}
	return 0
}

// follows reports whether server id considers leader the leader.
func (v *ClusterView) follows(id, leader protocol.NodeID) bool {
	return slices.ContainsFunc(v.Servers, func(s ServerView) bool {
		return s.Status != nil && s.ID == id && s.Status.Leader == leader
	})
}

// noMajority names the voters that do not answer if there is no majority without them. The voters
// are those that the first answering server lists, else the servers of the file.
func (v *ClusterView) noMajority() string {
	var voters silent.Voters
	for _, s := range v.Servers {
		voters.Add(s.ID, s.Address, !s.silent)
	}
	if i := slices.IndexFunc(v.Servers, func(s ServerView) bool { return s.Status != nil }); i >= 0 {
		voters = silent.Voters{}
		for _, m := range v.Servers[i].Status.Members {
			if m.Voter {
				silent := slices.ContainsFunc(v.Servers, func(s ServerView) bool { return s.silent && s.ID == m.ID })
				voters.Add(m.ID, m.Address, !silent)
			}
		}
	}
	return voters.NoMajority()
}

// Err returns why there is no leader, or nil if there is one.
func (v *ClusterView) Err() error {
	switch {
	case v.Leader != 0:
		return nil
	case v.Error != "":
		return errors.New(v.Error)
	}
	return fmt.Errorf("%s; start the servers, and read their logs; only if a majority has lost its stores for good, see paxos repair new-cluster",
		cmp.Or(v.noMajority(), "no majority of the servers has the same leader"))
}

// WriteText writes a table of the servers, and warnings below it.
func (v *ClusterView) WriteText(out io.Writer) error {
	furthest := protocol.Instance(0)
	for _, s := range v.Servers {
		if s.Status != nil {
			furthest = max(furthest, s.Status.Decided, s.Status.Applied)
		}
	}
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "ID\tADDRESS\tROLE\tLEADER\tAPPLIED\tLAG\tLENGTH\tDISK\tUPTIME\tSCRUBBED\tREPAIRS\tVERSION")
	for _, s := range v.Servers {
		fmt.Fprintf(t, "%s\t%s\t%s\n", idOr(s.ID, "-"), s.Address, s.columns(furthest, v.low(s.ID), cli.VersionCell(v.Versions, s.ID)))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	var warnings strings.Builder
	if v.Error != "" {
		fmt.Fprintf(&warnings, "Error: %s.\n", v.Error)
	}
	warnings.WriteString(cli.VersionLines(protocol.RoleServer, v.ClusterVersion, v.Versions))
	warnings.WriteString(v.front())
	warnings.WriteString(v.fullDisks())
	warnings.WriteString(v.badLinks())
	for _, s := range v.Servers {
		if s.Status == nil {
			continue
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

// badLinks returns a line for each link that a member reports as bad.
func (v *ClusterView) badLinks() (text string) {
	for _, s := range v.Servers {
		if s.Status == nil || s.Status.Removed {
			continue
		}
		for _, p := range s.Status.Peers {
			var state string
			switch {
			case p.Connected && p.Bad:
				state = fmt.Sprintf("round trip %.1f s", float64(p.RoundTripMillis)/1000)
			case !p.Connected && v.runs(p.ID): // the table already shows a server that is down
				state = "not connected"
			default:
				continue
			}
			backlog := max(p.BacklogBytes, p.QueuedBytes) // earlier releases report only the queue
			text += fmt.Sprintf("Bad link from server %s to %s: %s, backlog %s.\n", s.ID, p.ID, state, cli.BytesText(backlog))
		}
	}
	return text
}

// runs reports whether a server has answered, and is still a member.
func (v *ClusterView) runs(id protocol.NodeID) bool {
	return slices.ContainsFunc(v.Servers, func(s ServerView) bool { return s.ID == id && s.Status != nil && !s.Status.Removed })
}

// low reports whether a server's disk is nearly full, according to that server or to the leader.
func (v *ClusterView) low(id protocol.NodeID) bool {
	return slices.ContainsFunc(v.Servers, func(s ServerView) bool {
		return s.Status != nil && (s.ID == id && s.Status.Low ||
			slices.ContainsFunc(s.Status.Peers, func(p listclient.Peer) bool { return p.ID == id && p.Low }))
	})
}

// fullDisks names the servers whose disks are nearly full, and reports if appends are refused.
func (v *ClusterView) fullDisks() (text string) {
	refused := false
	for _, s := range v.Servers {
		refused = refused || s.Status != nil && s.Status.Full
		if v.low(s.ID) {
			text += fmt.Sprintf("The disk of server %s is nearly full: free space on it, or trim the list.\n", s.ID)
		}
	}
	if refused {
		text += "Appends are refused while the disk of a server is nearly full.\n"
	}
	return text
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
func (s *ServerView) columns(furthest protocol.Instance, low bool, version string) string {
	if s.Status == nil {
		// tabwriter ends a column at a line without a cell for it.
		return "-\t-\t-\t-\t-\t-\t-\t-\t-\tno answer: " + s.Error
	}
	st := s.Status
	return fmt.Sprintf("%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s",
		roleOf(st, low), idOr(st.Leader, "none"), terminal.Number(uint64(st.Applied)), terminal.Number(uint64(furthest-min(furthest, st.Applied))),
		terminal.Number(st.Length), cli.BytesText(st.LogBytes+st.DatabaseBytes), st.Uptime().Truncate(time.Second),
		ago(st.Integrity.ScrubbedAt), terminal.Number(st.Integrity.Repairs), version)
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
	return "follower"
}

// idOr formats an id, or returns none if it is 0.
func idOr(id protocol.NodeID, none string) string {
	if id == 0 {
		return none
	}
	return id.String()
}
