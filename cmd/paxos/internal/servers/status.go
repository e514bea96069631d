package servers

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/roles"
	"paxos/internal/sys/system"
	"paxos/internal/sys/terminal"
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
		Use:   "status [FILE | HOST:PORT]",
		Short: "Show the status of list servers or multicast roles",
		Long: `Show the status of list servers or multicast roles.

With the cluster FILE of list servers, or the HOST:PORT of any one of them, it prints one
line per server, with its role, the leader that it follows, the last applied instance, the lag
(LAG, in instances behind the most advanced server), the size of its store, when the scrubber
last read all of it, how many damaged parts were repaired, and its release. Lines below the
table report the first index and the retention of a trimmed list, whose disk is nearly full,
what a damaged server waits for and, in a cluster with a witness, that only one full server is
up to date.

The first line below the table states how many voters are healthy, and how many more may fail
without stopping the cluster. A server that cannot do its part, for example because its disk
hangs, does not count, and has a line with the remedy. That does not change the exit code.
In JSON, see "may_fail", and each server's "condition" and "problem".

Each bad link between two servers also has a line, with its round trip and its backlog. A link
is bad if it is not connected, or its round trip is 1 s or more. The line names a wrong token
as the cause. Bad links do not change the exit code. In JSON, see "bad", "round_trip_ms",
"backlog_bytes" and "wrong_token" in each server's "peers".

With --json it prints {"leader":1,"servers":[{"id":1,"address":"n1:5000","status":{...}}]}.
A server that does not answer has "error" in place of "status". The id is 0 if no server
knows it.

If several servers lead, they have different lists if their cluster or founding ids differ, or
if two of them complete a linearizable read. The command then fails, and in JSON the leader is 0
and "error" names them. An overlap of leaders during an election is not a failure.

With the config file of the multicast roles, it prints one line per acceptor, with its role (voter,
joining, non-member or unknown), whether it answers, the last applied instance and the lag.
The leading proposer is below the table. It needs neither a leader nor a majority, and waits
for --timeout only if an answer is missing. As for servers, it reports sick acceptors
("condition"), and how many more may fail ("may_fail").

With --json it then prints
{"leader":1,"acceptors":[{"id":1,"role":"voter","applied":7}],"changing":false}.
An acceptor that does not answer has "error" in place of "applied". The leader is 0 if there
is none.

A member's version is a number for the features that its release knows. The cluster version is
the lowest one that a member can run. If a member has reported another version than 3, both tables
get the column VERSION, and a line below names each member that is too old. In JSON these are
"cluster_version":3 and "versions":[{"id":1,"version":3,"too_old":false}], even if the table
omits them.`,
		Example: `  paxos status servers
  paxos status 127.0.0.1:5001 --watch
  paxos status servers --json
  paxos status --config paxos.conf`,
		Annotations: cli.ExitsTo(cli.ExitUsage).With(cli.ExitFailed, "no majority of the voters has the same leader, the leader or a majority cannot be asked, or servers lead different lists"),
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
	if f.Roles.Config != "" {
		return f.showRoles(cmd)
	}
	s, err := f.Servers.Resolve(cmd.Context(), args[0])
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
		if system.Sleep(cmd.Context(), statusEvery) != nil {
			return nil
		}
	}
}
