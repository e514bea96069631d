package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/recovery"
	"paxos/internal/sys/input"
	"paxos/storage"
)

// rebuildFlags are the flags of repair rebuild.
type rebuildFlags struct {
	cli.ListFlags
	confirmFlags
	joinFlags
	from string
}

func newRebuild() *cobra.Command {
	var f rebuildFlags
	cmd := &cobra.Command{
		Use:   "rebuild DIR",
		Short: "Rebuild a store from running servers, a stopped node's folder or a backup",
		Long: `Rebuild a store from running servers, a stopped node's folder or a backup.

Use this if a store is lost, or if more than its log is damaged. A list server gets the list
from the running servers of --cluster, even with --from. It is removed from the cluster and
added again, and votes once it has caught up. If DIR is empty, --node identifies the server.
To reduce network traffic, add the server yourself, and use --from and --id instead. Never
use a source from before a rollback of servers to a snapshot.

For multicast roles --from is required, and for an acceptor also --id with a new number: see
'paxos acceptors add'. If DIR is empty, the new store gets the role and cluster of the source
in --from, and the number in --id.

A node of a program with a state machine (docs/library/engine.md) needs no rebuild: it can join with
an empty folder, and gets all data from the other nodes. To reduce network traffic, its store
can be created with --from, the folder of another stopped node or a backup of one, and --id,
the number from AddMember. If the newest image of the state in that folder is damaged, the
previous one is used, and the other nodes provide the rest.

` + confirmHelp,
		Example: `  paxos repair rebuild data --cluster servers
  paxos repair rebuild data --cluster servers --node n2:5000
  paxos repair rebuild paxos-data/acceptor-2 --from paxos-data/acceptor-1 --id 4
  paxos repair rebuild kv-data --from kv.backup --id 4`,
		Annotations: cli.ExitsTo(cli.ExitCorrupt),
		Args:        cobra.ExactArgs(1),
		RunE:        cli.Action(f.run),
	}
	f.ListFlags.Register(cmd)
	f.joinFlags.register(cmd)
	cmd.Flags().StringVar(&f.from, "from", "", "`SOURCE` of the list: a backup, or the folder of a stopped process; with --cluster it is only checked (default: the running servers)")
	f.confirmFlags.register(cmd, false)
	return cmd
}

func (f *rebuildFlags) run(cmd *cobra.Command, args []string) error {
	source, done, err := openSource(cmd.Context(), f.from)
	if err != nil {
		return cli.RecoveryFailure(err)
	}
	defer done()
	folder, p, err := lockFolder(args[0])
	if err != nil {
		return err
	}
	defer folder.Close()
	if p != nil {
		return f.execute(cmd, p)
	}
	p = &recovery.Plan{Title: "Rebuild the store in " + args[0]}
	s := repairTarget{folder: folder, source: source, dir: args[0]}
	if s.old, err = findIdentity(p, args[0]); err != nil {
		return cli.RecoveryFailure(err)
	}
	p.Lost = append(p.Lost, "the promises and votes of the old store, which never votes again",
		"no list entries that a majority of the other members has")
	if err := f.joinFlags.plan(cmd.Context(), &f.ListFlags, p, s, false); err != nil {
		return err
	}
	return f.execute(cmd, p)
}

// findIdentity adds to p.Found whose store the folder holds. It returns the identity from the file
// "identity", or nil if that file cannot be read.
func findIdentity(p *recovery.Plan, dir string) (*storage.Identity, error) {
	found := func(format string, args ...any) { p.Found = append(p.Found, fmt.Sprintf(format, args...)) }
	id, where, err := recovery.Whose(dir)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return nil, err
	case errors.Is(err, storage.ErrNotFormatted):
		found("%s contains no store", dir)
	case err != nil:
		found("store identity unreadable: %v", err)
	case where != "":
		found("the identity in %s is missing or damaged; according to its %s it is the store of %s", dir, where, id)
	default:
		found("%s contains the store of %s", dir, id)
		return &id, nil
	}
	return nil, nil
}

// openSource opens the source named by --from. It returns a nil source if path is empty.
func openSource(ctx context.Context, path string) (s recovery.Source, done func(), err error) {
	if path == "" {
		return nil, func() {}, nil
	}
	info, err := os.Stat(path)
	if path != input.Stdin && err != nil {
		return nil, nil, cli.Fail(cli.ExitUsage, err)
	}
	if path == input.Stdin || !info.IsDir() {
		s, err = openBackup(ctx, path)
		if err != nil {
			return nil, nil, err
		}
		return s, func() { s.Close() }, nil
	}
	lock, err := recovery.TakeSource(path)
	if err != nil {
		return nil, nil, err
	}
	stopped, err := recovery.OpenStopped(path)
	if err == nil && stopped.Head() == nil {
		err = errors.Join(fmt.Errorf("%s: the store has no list yet", path), stopped.Close())
	}
	if err != nil {
		return nil, nil, errors.Join(err, lock.Close())
	}
	return stopped, func() { stopped.Close(); lock.Close() }, nil
}
