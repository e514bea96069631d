package store

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/recovery"
)

// cutTailFlags are the flags of repair cut-tail.
type cutTailFlags struct {
	cli.ListFlags
	confirmFlags
	joinFlags
}

func newCutTail() *cobra.Command {
	var f cutTailFlags
	cmd := &cobra.Command{
		Use:   "cut-tail DIR",
		Short: "Discard the damaged log of a store",
		Long: `Discard the damaged log of a store.

A process usually recovers from a damaged log by itself. Use this command if it refuses to
start, for example because a file of the log is missing.

The plan shows the damage by file and offset, and the readable records after it. A torn
last batch, as a crash leaves it, needs no repair: the next start removes it. Any
other damage may affect acknowledged votes, and an acceptor that has lost votes could help
to decide a different value. Therefore the store loses its vote,
and must join again under a new number:

  a list server      --cluster FILE: it is removed and added again automatically, and
                     copies the whole list from the others
  an acceptor        --id N: a new number; see 'paxos acceptors add'
  a program's node   --id N: the new number from AddMember (docs/library/engine.md)
  proposer, learner  keep their number, because they have no vote

Except with --cluster, the store keeps its list up to the damage. So do not use --id if the
others were put back to a snapshot. A list server takes --id if you remove and add it yourself.

` + confirmHelp,
		Example: `  paxos repair cut-tail data --dry-run
  paxos repair cut-tail data --cluster servers`,
		Annotations: cli.ExitsTo(cli.ExitCorrupt),
		Args:        cobra.ExactArgs(1),
		RunE:        cli.Action(f.run),
	}
	f.ListFlags.Register(cmd)
	f.joinFlags.register(cmd)
	f.confirmFlags.register(cmd, false)
	return cmd
}

func (f *cutTailFlags) run(cmd *cobra.Command, args []string) error {
	folder, p, err := lockStore(args[0])
	if err != nil {
		return err
	}
	defer folder.Close()
	if p != nil {
		return f.execute(cmd, p)
	}
	damaged, err := recovery.Examine(folder)
	if errors.Is(err, fs.ErrPermission) {
		return cli.RecoveryFailure(err) // not a damaged store
	}
	if err != nil {
		return cli.RecoveryFailure(fmt.Errorf("%w; a cut needs an intact checkpoint and list: use paxos repair rebuild", err))
	}
	defer damaged.Store.Close()
	p = damaged.Begin()
	if !p.Idle {
		identity := damaged.Store.Identity()
		err = f.joinFlags.plan(cmd.Context(), &f.ListFlags, p, repairTarget{folder: folder, old: &identity, source: damaged.Store, dir: args[0]}, f.dryRun)
		if err != nil {
			return errors.Join(cli.PrintReport(cmd, f.json, p), err)
		}
	}
	return f.execute(cmd, p)
}
