package roles

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/lines"
	"paxos/internal/lab/bench"
	"paxos/internal/node/messages"
	"paxos/internal/node/submit"
	"paxos/internal/sys/input"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
)

// clientFlags are the flags of a client.
type clientFlags struct {
	Flags
	timeout float64
	json    bool

	latencyFile string

	// For paxos bench: generate the values instead of reading stdin.
	generateBytes   int
	generateSeconds float64
}

// NewClient returns the command "client".
func NewClient() *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:   "client --id N [--config FILE] [flags] < values",
		Short: "Submit values from stdin, one per line",
		Long: `Submit values from stdin, one per line.

Each line is one value, even if it is empty or equal to another. Lines end with LF or
CRLF, which the last line may omit. The values of a client are learned in the order of
its input, each exactly once. The maximum length of a value depends on the largest
datagram that the network carries.

A value is acknowledged when a majority of the acceptors has it on disk. Clients need no
--init, and two clients may use the same --id.

With --json the report is {"submitted":9,"acknowledged":9,"seconds":0.1,"values_per_second":90}.`,
		Example: `  seq 1000 | paxos client --id 1 --config paxos.conf

  # one value every tenth of a second, and a report in JSON
  paxos client --id 1 --config paxos.conf --timeout 0.1 --json < values

  # one value at a time, to measure the latency of a decision
  paxos client --id 1 --config paxos.conf --window 1 --latency-file latencies < values`,
		Annotations: cli.ExitsTo(cli.ExitUsage).With(cli.ExitOK, "all values were acknowledged").With(cli.ExitFailed, "failure, or interrupted: not all values were acknowledged"),
		RunE:        cli.Action(f.run),
	}
	f.register(cmd, protocol.RoleClient)
	cmd.Flags().Float64Var(&f.timeout, "timeout", 0, "`SECONDS` to wait between two values (also config key timeout)")
	cmd.Flags().Int("window", protocol.SessionWindow, fmt.Sprintf("maximum number `N` of unacknowledged values, 1 to %d (also %s)", protocol.SessionWindow, cli.EnvWindow))
	cmd.Flags().BoolVar(&f.json, "json", false, "print the result in JSON")
	cmd.Flags().StringVar(&f.latencyFile, "latency-file", "", "write each value's time from its first transmission to its acknowledgement to `FILE`, in microseconds, one per line")
	cmd.Flags().IntVar(&f.generateBytes, "generate-bytes", 0, "make values of that size instead of reading stdin")
	cmd.Flags().Float64Var(&f.generateSeconds, "generate-seconds", 0, "for how long")
	_ = cmd.Flags().MarkHidden("generate-bytes")
	_ = cmd.Flags().MarkHidden("generate-seconds")
	return cmd
}

func (f *clientFlags) run(cmd *cobra.Command, _ []string) error {
	if f.timeout < 0 || f.timeout > 86400 {
		return cli.Fail(cli.ExitUsage, fmt.Errorf("--timeout %g: want 0 to 86400 seconds", f.timeout))
	}
	window, err := windowOf(cmd)
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	s, err := f.resolve(cmd, protocol.RoleClient)
	if err != nil {
		return err
	}
	if err := s.checkClient(); err != nil {
		return err
	}
	page, err := s.flags.monitoring.Listen()
	if err != nil {
		return err
	}
	defer page.Close()
	l, err := s.open()
	if err != nil {
		return err
	}
	next, err := f.source(cli.FilesOf(cmd.Context()), l.transport.MaxDatagram(), s.config.Acceptors)
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	in := &watchedInput{source: next}
	latencies, err := createLatencyFile(f.latencyFile)
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	pause, pauseFrom := s.config.Timeout, "the key timeout in the config file"
	if cmd.Flags().Changed("timeout") {
		pause, pauseFrom = cli.Seconds(f.timeout), "--timeout"
	}
	status := terminal.NewStatus(cmd.ErrOrStderr())
	report, err := submit.Run(cmd.Context(), submit.Options{
		Self: s.self, Cluster: s.cluster, Acceptors: s.config.Acceptors, Transport: l.transport, Network: l.describe, Log: s.log,
		Next:      in.next,
		Sent:      latencies.sent,
		Acked:     latencies.acked,
		Pause:     pause,
		SubmitFor: cli.Seconds(f.generateSeconds),
		Window:    window,
		Probe:     s.flags.monitoring.Serve(page, s.log),
		Progress:  func(r submit.Report) { status.Show("%s", describe(r)) },
	})
	status.Clear()
	if err != nil {
		err = unfinished(report, err, l)
	}
	if err != nil && !in.sentAll(report.Submitted) {
		err = fmt.Errorf("%w; any input from line %d on was not sent", err, report.Submitted+1)
		if pause > 0 && cmd.Context().Err() != nil {
			err = fmt.Errorf("%w, because the client waits %g s between values: lower %s, or let it run longer", err, pause.Seconds(), pauseFrom)
		}
	}
	return f.finish(cmd, s, report, errors.Join(err, latencies.close()))
}

// windowOf returns the value of --window or of its variable.
func windowOf(cmd *cobra.Command) (int, error) {
	text := cli.FlagOrEnv(cmd, "window", cli.EnvWindow, strconv.Itoa(protocol.SessionWindow))
	window, err := strconv.Atoi(text)
	if err == nil && window >= 1 && window <= protocol.SessionWindow {
		return window, nil
	}
	setting := cli.EnvWindow + "=" + text
	if cmd.Flags().Changed("window") {
		setting = "--window " + text
	}
	return 0, fmt.Errorf("%s: want 1 to %d", setting, protocol.SessionWindow)
}

// source returns the function that supplies the values. Their maximum size follows from the largest
// datagram, by the same rule as in the client's core.
func (f *clientFlags) source(files *input.Files, datagram, acceptors int) (func() ([]byte, error), error) {
	sizes, err := messages.SizesFor(datagram, acceptors)
	if err != nil {
		return nil, err
	}
	if f.generateSeconds > 0 {
		return bench.Generate(min(f.generateBytes, sizes.Payload)), nil
	}
	in, err := files.Open(input.Stdin)
	if err != nil {
		return nil, err
	}
	return lines.NewReader(in, sizes.Payload).Next, nil
}

// finish reports the result as text or in JSON.
func (f *clientFlags) finish(cmd *cobra.Command, s settings, r submit.Report, err error) error {
	if err != nil {
		err = cli.LogExit(s.log, cli.ExitFailed, err)
	}
	if f.json {
		return errors.Join(err, writeClientReport(cmd.OutOrStdout(), r))
	}
	if err == nil {
		fmt.Fprintln(cmd.ErrOrStderr(), describe(r))
	}
	return err
}

// unfinished adds to err how many values were acknowledged, and how many have an unknown outcome.
// The network may be the reason for the latter.
func unfinished(r submit.Report, err error, l link) error {
	if open := r.Submitted - r.Acked; open > 0 {
		return fmt.Errorf("%w; %s, outcome of %d more unknown (%s)", err, acknowledged(r), open, l.describe())
	}
	return fmt.Errorf("%w; %s, none pending", err, acknowledged(r))
}

func acknowledged(r submit.Report) string {
	return fmt.Sprintf("%d %s acknowledged", r.Acked, terminal.Noun(r.Acked, "value", "values"))
}

func rate(r submit.Report) float64 {
	if r.Elapsed <= 0 {
		return 0
	}
	return float64(r.Acked) / r.Elapsed.Seconds()
}

func describe(r submit.Report) string {
	return fmt.Sprintf("%s in %.2f s (%.0f/s)", acknowledged(r), r.Elapsed.Seconds(), rate(r))
}

func writeClientReport(w io.Writer, r submit.Report) error {
	return json.NewEncoder(w).Encode(struct {
		Submitted       uint64  `json:"submitted"`
		Acknowledged    uint64  `json:"acknowledged"`
		Seconds         float64 `json:"seconds"`
		ValuesPerSecond float64 `json:"values_per_second"`
	}{r.Submitted, r.Acked, r.Elapsed.Seconds(), rate(r)})
}
