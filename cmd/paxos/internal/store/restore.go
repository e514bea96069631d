package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/datadir"
	"paxos/internal/recovery"
	"paxos/internal/sys/input"
	"paxos/list"
	"paxos/server/listclient"
	"paxos/storage"
)

// restoreFlags are the flags of restore.
type restoreFlags struct {
	cli.ListFlags
	confirmFlags
	cluster     string
	node        string
	newCluster  bool
	clusterName string
}

// NewRestore returns the command "restore".
func NewRestore() *cobra.Command {
	var f restoreFlags
	cmd := &cobra.Command{
		Use:   "restore FILE DIR --node HOST:PORT {--new-cluster | --cluster FILE}",
		Short: "Create a list server's store from a backup",
		Long: `Create a list server's store from a backup.

FILE is a backup; "-" is standard input, which requires --yes. DIR is an empty or missing
folder. --node is the address of the new server. The store gets a new store id and no vote:

  --new-cluster   creates a new cluster with this server as its only member; others can
                  join it ('paxos member add', 'paxos server --join'). Members of the old
                  cluster cannot take part in it. This is the only way to restore a backup
                  of a program with a state machine (docs/library/production.md); start the program on
                  DIR afterwards.
  --cluster FILE  joins the running cluster that the backup was taken from: the server is
                  added, gets all values from the others, and then votes. The backup is only
                  checked, because it may be from before a rollback of that cluster.

` + confirmHelp,
		Example: `  paxos restore list.backup data --node n1:5000 --new-cluster
  paxos restore list.backup data --node n4:5000 --cluster servers`,
		Annotations: cli.ExitsTo(cli.ExitCorrupt),
		Args:        cobra.ExactArgs(2),
		RunE:        cli.Action(f.run),
	}
	f.ListFlags.Register(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.node, "node", "", "`HOST:PORT` of the new server")
	flags.BoolVar(&f.newCluster, "new-cluster", false, "create a new cluster with this server as its only member")
	flags.StringVar(&f.clusterName, "cluster-name", "", "with --new-cluster: `NAME` of the cluster (default: a random one)")
	flags.StringVar(&f.cluster, "cluster", "", "join the running cluster in this cluster `FILE`")
	f.confirmFlags.register(cmd, false)
	cmd.MarkFlagsMutuallyExclusive("new-cluster", "cluster")
	cmd.MarkFlagsOneRequired("new-cluster", "cluster")
	cmd.MarkFlagsMutuallyExclusive("cluster", "cluster-name")
	_ = cmd.MarkFlagRequired("node")
	return cmd
}

func (f *restoreFlags) run(cmd *cobra.Command, args []string) error {
	address, err := cli.MemberAddress(f.node, f.Port)
	if err != nil {
		return cli.Fail(cli.ExitUsage, fmt.Errorf("--node: %w", err))
	}
	source, err := openBackup(cmd.Context(), args[0])
	if err != nil {
		return cli.RecoveryFailure(err)
	}
	defer source.Close()
	folder, unfinished, err := lockFolder(args[1])
	if err != nil {
		return err
	}
	defer folder.Close()
	if unfinished != nil {
		return f.execute(cmd, unfinished)
	}
	if id, err := storage.ReadIdentity(args[1]); !errors.Is(err, storage.ErrNotFormatted) {
		return cli.Fail(cli.ExitRefused, errors.Join(fmt.Errorf("%s contains a store, %s; name an empty folder, or see paxos repair rebuild --help", args[1], id), err))
	}
	switch names, err := folder.Holds(); {
	case err != nil:
		return err
	case len(names) > 0:
		return cli.Fail(cli.ExitRefused, fmt.Errorf("%s is not empty (%s); name an empty or missing folder", args[1], strings.Join(names, ", ")))
	}
	p := &recovery.Plan{Title: "Restore " + input.Name(args[0]) + " into " + args[1]}
	if f.newCluster {
		err = f.planNew(cmd.Context(), p, folder, args[1], address, source)
	} else if err = refuseProgram(source); err == nil {
		var servers cli.ListServers
		if servers, err = f.ResolveFile(cmd.Context(), f.cluster); err == nil {
			err = planJoin(cmd.Context(), servers, p, &recovery.Join{Folder: folder, Address: address, File: f.cluster, Source: source, Now: time.Now()})
		}
	}
	if err != nil {
		return err
	}
	if err := f.planPolicy(cmd.Context(), p, source); err != nil {
		return err
	}
	return f.execute(cmd, p)
}

func (f *restoreFlags) planNew(ctx context.Context, p *recovery.Plan, folder *recovery.Folder, dir, address string, source recovery.Source) error {
	name, cluster, err := newClusterName(f.clusterName)
	if err != nil {
		return err
	}
	if err := checkAddressFree(ctx, address); err != nil && !datadir.IsReserved(dir) { // a waiting server starts on the new store
		return err
	}
	p.Found = append(p.Found, source.About())
	p.Lost = append(p.Lost, "values that the backup lacks, such as those that were appended after it was created")
	n := recovery.Foundation{Folder: folder, Address: address, Name: name, Cluster: cluster, Source: source, Now: time.Now()}
	return cli.RecoveryFailure(n.Plan(ctx, p, nil))
}

// planPolicy adds to p the retention policy that will apply to the restored values.
func (f *restoreFlags) planPolicy(ctx context.Context, p *recovery.Plan, source recovery.Source) error {
	state, err := list.RestoreState(source.Head(), list.Options{SessionsOnly: true})
	if err != nil {
		return err
	}
	policy := listclient.Retention(state.Front().Policy)
	owner := "backup"
	if !f.newCluster {
		owner = "running cluster"
		err = f.Call(ctx, f.cluster, func(ctx context.Context, c *listclient.Client) error {
			st, err := c.Status(ctx, "") // unlike Retention, it works with every release
			policy = st.Retention
			return err
		})
	}
	if err != nil || policy == (listclient.Retention{}) {
		return err
	}
	p.Lost = append(p.Lost, fmt.Sprintf("restored values, once the retention policy of the %s expires them: %s", owner, cli.PolicyText(policy)))
	if f.newCluster {
		p.Then = append(p.Then, "the policy applies as soon as the server runs, and values keep the age that they had in the backup; "+
			"to save them all, run 'paxos export' on the folder before the start; 'paxos retention' changes the policy afterwards")
	}
	return nil
}
