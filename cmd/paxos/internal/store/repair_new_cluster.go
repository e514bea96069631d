package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/recovery"
	"paxos/internal/sys/config"
)

// newClusterFlags are the flags of repair new-cluster.
type newClusterFlags struct {
	confirmFlags
	port        uint16
	node        string
	clusterName string
	votes       string
}

func newNewCluster() *cobra.Command {
	var f newClusterFlags
	cmd := &cobra.Command{
		Use:   "new-cluster DIR... --node HOST:PORT",
		Short: "Create a new cluster from the surviving minority; data may be lost",
		Long: `Create a new cluster from the surviving minority; data may be lost.

Use this only if a majority of the list servers, or of the nodes of a program with a state
machine (docs/library/engine.md), is lost permanently: their disks are gone, not just switched
off. Acknowledged values that only the lost servers had are lost. DIR are the folders of
the survivors, all stopped. The one with the longest list becomes the first and only
member of a NEW cluster, with its own name, which other servers can then join. Members of
the old cluster cannot take part in it.

For a program, the store's newest image and the commands after it are kept. Start the
program on the folder, with Options.Self as in --node and no other Peers.

The survivors may have votes above the list, but do not know which were decided. With
--votes adopt (the default), the votes that a leader would propose are applied, up to the
first instance without a vote; with --votes drop, none are.

Never start an old member on its old folder again: a majority of old members would
continue as the old cluster, beside the new one.

` + confirmHelp + `
On a terminal, type the name of the new cluster to confirm. Scripts need --yes and
--i-accept-data-loss.`,
		Example: `  paxos repair new-cluster data --node n1:5000 --dry-run
  paxos repair new-cluster data /mnt/n2/data --node n1:5000 --cluster-name shop-2`,
		Annotations: cli.ExitsTo(cli.ExitCorrupt),
		Args:        cobra.MinimumNArgs(1),
		RunE:        cli.Action(f.run),
	}
	flags := cmd.Flags()
	flags.Uint16Var(&f.port, "port", config.DefaultPort, "`PORT` of --node if it has none")
	flags.StringVar(&f.node, "node", "", "`HOST:PORT` of the first server of the new cluster")
	flags.StringVar(&f.clusterName, "cluster-name", "", "`NAME` of the new cluster (default: a random one)")
	flags.StringVar(&f.votes, "votes", "adopt", "`CHOICE` for the votes above the list: adopt or drop")
	f.confirmFlags.register(cmd, true)
	_ = cmd.MarkFlagRequired("node")
	return cmd
}

func (f *newClusterFlags) run(cmd *cobra.Command, args []string) error {
	address, err := cli.MemberAddress(f.node, f.port)
	if err != nil {
		return cli.Fail(cli.ExitUsage, fmt.Errorf("--node: %w", err))
	}
	if f.votes != "adopt" && f.votes != "drop" {
		return cli.Fail(cli.ExitUsage, fmt.Errorf("--votes %q: want adopt or drop", f.votes))
	}
	name, cluster, err := newClusterName(f.clusterName)
	if err != nil {
		return err
	}
	if err := checkDistinct(args); err != nil {
		return err
	}
	left := recovery.Survivors{DropVotes: f.votes == "drop"}
	for _, dir := range args {
		folder, unfinished, err := lockSource(dir)
		if err != nil {
			return err
		}
		defer folder.Close()
		if unfinished != nil {
			return f.execute(cmd, unfinished)
		}
		left.Folders = append(left.Folders, folder)
	}
	p := &recovery.Plan{Title: "NEW CLUSTER FROM A MINORITY: VALUES THAT ONLY THE LOST SERVERS HAD ARE LOST PERMANENTLY", Loud: true, Word: name}
	if err := left.Look(p); err != nil {
		return cli.RecoveryFailure(err)
	}
	defer left.Close()
	if err := checkMajorityLost(cmd.Context(), &left); err != nil {
		return err
	}
	if err := checkAddressFree(cmd.Context(), address); err != nil {
		return err
	}
	p.Lost = append(p.Lost, unavoidableLoss...)
	store, folder := left.Best()
	n := recovery.Foundation{Folder: folder, Address: address, Name: name, Cluster: cluster, Source: store, Now: time.Now()}
	if err := n.Plan(cmd.Context(), p, left.Votes()); err != nil {
		return cli.RecoveryFailure(err)
	}
	p.Then = append(p.Then, "never start an old member on its old folder again; empty the folders of lost servers before they return")
	return f.execute(cmd, p)
}

// checkDistinct returns an error if a folder is named twice.
func checkDistinct(dirs []string) error {
	seen := make([]os.FileInfo, len(dirs))
	for i, dir := range dirs {
		seen[i], _ = os.Stat(dir) // a missing folder is reported when it is opened
		for j, other := range seen[:i] {
			if os.SameFile(seen[i], other) {
				return cli.Fail(cli.ExitUsage, fmt.Errorf("%s and %s are the same folder; name each survivor's folder once", dirs[j], dir))
			}
		}
	}
	return nil
}

// unavoidableLoss lists what is lost in any case.
var unavoidableLoss = []string{
	"acknowledged values that only the lost servers had; their number is unknown",
	"positions reported to clients: an index may have a different value in the new cluster",
}

// checkMajorityLost returns an error if a majority of the cluster still exists.
func checkMajorityLost(ctx context.Context, left *recovery.Survivors) error {
	there, majority, err := left.StillThere(func(address string) bool { return recovery.Listens(cli.PlatformOf(ctx), address) })
	if err != nil || !majority {
		return err
	}
	return cli.Fail(cli.ExitRefused, errors.New("the cluster is not lost, a majority still exists: "+strings.Join(there, ", ")+
		"; start these servers, or stop the processes that listen there; if only addresses changed, use paxos member move; nothing was changed"))
}
