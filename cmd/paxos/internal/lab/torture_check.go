package lab

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/history"
	"paxos/internal/lab/history/judge"
	"paxos/internal/lab/torture/report"
	"paxos/internal/sys/input"
	"paxos/internal/sys/system"
)

// tortureCheckFlags are the flags of the check of a history.
type tortureCheckFlags struct {
	model    string
	patience time.Duration
	json     bool
	html     string
	plots    string
}

func newTortureCheckCommand() *cobra.Command {
	var f tortureCheckFlags
	cmd := &cobra.Command{
		Use:   "check HISTORY.edn...",
		Short: "Check whether histories are linearizable",
		Long: `Check whether histories are linearizable.

A history is an EDN file in Jepsen's format: one map for the start and one for the end of
each operation, with :type (:invoke, :ok, :fail, :info), :f, :process and :value, one per
line or all in a vector; '-' reads standard input. 'paxos torture' writes such a file,
history.edn.

Models:
  append    one list. :append of a value, which returns the value, the whole list, or
            {:appended-value v :new-state [...]}, {:appended-value v :index i}; :read,
            which returns the whole list, {:length n}, or {:index i :value v :length n}.
            Elle's transactions (:txn) of appends and reads must be strictly serializable
  register  one register. :write of a value (:absent or nil deletes), :read of it, :cas of
            [old new]; with [key value] in all operations, each key is checked separately.
            Elle's transactions (:txn) of one write or one read
  roles     like append; in addition the values of each process (or :client) must be in
            order, and the final lists of all nodes must be equal
  auto      append or register, detected from the history

If a history is not linearizable, the smallest part that proves it is printed.`,
		Example: `  paxos torture check paxos-torture/*/history.edn
  paxos torture check --model register --html view.html store/latest/history.edn
  zcat history.edn.gz | paxos torture check --json -`,
		Annotations: cli.ExitsTo(cli.ExitUsage).With(cli.ExitOK, "all histories are linearizable").With(cli.ExitFailed, "a history is not linearizable").
			With(cli.ExitUsage, "invalid flags or history, or check inconclusive because it timed out"),
		Args: cobra.MinimumNArgs(1),
		RunE: f.run,
	}
	flags := cmd.Flags()
	flags.StringVar(&f.model, "model", judge.Auto, "`MODEL` of the history: "+strings.Join(judge.Models, ", "))
	flags.DurationVar(&f.patience, "patience", judge.DefaultPatience, "time limit `DURATION` of the check, and of the search for the smallest failing part")
	flags.BoolVar(&f.json, "json", false, "print the verdict in JSON, one line per history")
	flags.StringVar(&f.html, "html", "", "write porcupine's visualization to `FILE` (single history only); with - the verdict goes to stderr")
	flags.StringVar(&f.plots, "plots", "", "write plots and a timeline to `DIR` (single history only)")
	return cmd
}

func (f *tortureCheckFlags) run(cmd *cobra.Command, files []string) error {
	if len(files) > 1 && (f.html != "" || f.plots != "") {
		return errors.New("--html and --plots require a single history")
	}
	if err := cli.CheckMinimum("--patience", f.patience, 0); err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	worst := judge.Valid
	for _, name := range files {
		v, err := f.check(cmd, name)
		if err != nil {
			return cli.Fail(cli.ExitUsage, fmt.Errorf("%s: %w", name, err))
		}
		out := cmd.OutOrStdout()
		if f.html == input.Stdin {
			out = cmd.ErrOrStderr()
		}
		if err := f.print(out, name, len(files) > 1, v); err != nil {
			return cli.Fail(cli.ExitUsage, err)
		}
		if v.Valid == judge.Invalid || worst == judge.Valid {
			worst = v.Valid
		}
	}
	switch worst {
	case judge.Invalid:
		return cli.Fail(cli.ExitFailed, errors.New("not linearizable"))
	case judge.Unknown:
		return cli.Fail(cli.ExitUsage, errors.New("check inconclusive"))
	}
	return nil
}

// check judges one history, and draws it if requested.
func (f *tortureCheckFlags) check(cmd *cobra.Command, name string) (*judge.Verdict, error) {
	ops, err := readHistory(cli.FilesOf(cmd.Context()), name)
	if err != nil {
		return nil, err
	}
	v, err := judge.Check(ops, f.model, f.patience)
	if err != nil {
		return nil, err
	}
	if f.html != "" {
		err = writeHTML(cmd.OutOrStdout(), f.html, v)
	}
	if f.plots != "" {
		err = errors.Join(err, os.MkdirAll(f.plots, 0o755), report.Write(f.plots, ops, report.BandsOf(ops), v.Witness))
	}
	return v, err
}

func readHistory(files *input.Files, name string) ([]history.Op, error) {
	in, err := files.Open(name)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return history.ReadEDN(input.Text(in))
}

func writeHTML(stdout io.Writer, name string, v *judge.Verdict) error {
	if name == input.Stdin {
		return v.WriteHTML(stdout)
	}
	if err := system.WriteFile(name, v.WriteHTML); err != nil {
		return fmt.Errorf("porcupine's visualization: %w", err)
	}
	return nil
}

func (f *tortureCheckFlags) print(out io.Writer, name string, several bool, v *judge.Verdict) error {
	if f.json {
		return json.NewEncoder(out).Encode(struct {
			File string `json:"file"`
			*judge.Verdict
		}{name, v})
	}
	if several {
		fmt.Fprintf(out, "%s\n", name)
	}
	err := v.WriteText(out)
	if several {
		fmt.Fprintln(out)
	}
	return err
}
