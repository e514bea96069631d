package lab

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/maelstrom"
)

// maelstromFlags are the flags of maelstrom.
type maelstromFlags struct {
	dataDir  string
	timeout  time.Duration
	election time.Duration
}

// NewMaelstrom returns the command "maelstrom".
func NewMaelstrom() *cobra.Command {
	var f maelstromFlags
	cmd := &cobra.Command{
		Use:   "maelstrom",
		Short: "Run as a Maelstrom node, to test the engine with Jepsen's checkers",
		Long: `Run as a Maelstrom node, to test the engine with Jepsen's checkers.

Maelstrom (https://github.com/jepsen-io/maelstrom) starts several nodes, carries their
messages over a simulated network, sends requests, and checks the responses. The node
reads messages on stdin and writes messages to stdout, one JSON object per line; logs go
to stderr. It supports two workloads:

  - lin-kv: read, write and cas on registers, linearizable;
  - txn-list-append: transactions of reads and appends, strict-serializable.

The node is the engine of 'paxos server', with its store on disk; only the network is
Maelstrom's. See docs/internals/jepsen.md.`,
		Example: `  # a script that Maelstrom can start
  printf '#!/bin/sh\nexec /usr/local/bin/paxos maelstrom\n' > paxos-maelstrom.sh
  chmod +x paxos-maelstrom.sh

  # linearizable registers, with partitions and delays
  maelstrom test -w lin-kv --bin ./paxos-maelstrom.sh --node-count 3 \
      --concurrency 4n --rate 100 --time-limit 60 --nemesis partition \
      --nemesis-interval 10 --latency 20 --latency-dist exponential

  # the same program without a script: its arguments come after --
  maelstrom test -w txn-list-append --bin /usr/local/bin/paxos --node-count 5 \
      --concurrency 4n --rate 100 --time-limit 60 --nemesis partition -- maelstrom

  # by hand
  echo '{"src":"c1","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}}' |
      paxos maelstrom`,
		Annotations: cli.ExitsOfProcess(),
		Args:        cobra.NoArgs,
		RunE:        cli.Action(f.run),
	}
	flags := cmd.Flags()
	flags.StringVar(&f.dataDir, "data-dir", "", "`DIR` for the stores, with a subfolder for each node (default: a temporary one)")
	flags.DurationVar(&f.timeout, "timeout", maelstrom.DefaultTimeout, "time limit `DURATION` for a request")
	flags.DurationVar(&f.election, "election-timeout", 0, "minimum `DURATION` without a leader before an election; the maximum is twice that (default 500ms to 800ms)")
	cli.RegisterLog(cmd, "info")
	return cmd
}

func (f *maelstromFlags) run(cmd *cobra.Command, _ []string) error {
	if err := cmp.Or(cli.CheckPositive("--timeout", f.timeout), cli.CheckMinimum("--election-timeout", f.election, 0)); err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	log, err := cli.NewLogger(cmd, "maelstrom", "info")
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	err = maelstrom.Run(cmd.Context(), maelstrom.Options{
		In: cmd.InOrStdin(), Out: cmd.OutOrStdout(), Log: log,
		DataDir: f.dataDir, Timeout: f.timeout, ElectionTimeout: f.election,
	})
	return cli.LogExit(log, cli.StoreExitCode(err), err)
}
