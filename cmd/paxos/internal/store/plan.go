package store

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/recovery"
	"paxos/internal/sys/config"
	"paxos/internal/sys/input"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/storage"
	"paxos/vfs"
)

// confirmFlags holds the flags that permit a command to change stores.
type confirmFlags struct {
	yes        bool
	dryRun     bool
	acceptLoss bool
	json       bool
}

func (c *confirmFlags) register(cmd *cobra.Command, loud bool) {
	flags := cmd.Flags()
	flags.BoolVar(&c.dryRun, "dry-run", false, "print the plan and exit")
	flags.BoolVar(&c.yes, "yes", false, "do not ask for confirmation, for scripts")
	if loud {
		flags.BoolVar(&c.acceptLoss, "i-accept-data-loss", false, "with --yes: accept the data loss that the plan describes")
	}
	flags.BoolVar(&c.json, "json", false, "print the plan in JSON")
}

const confirmHelp = `The command prints a plan with its findings, the steps and the possible loss, and asks for
confirmation. --yes skips the question, for scripts; without --yes and without a terminal
nothing is changed, and the exit code is 2. --dry-run only prints the plan.`

// execute prints a plan, asks for confirmation, and executes the plan.
func (c *confirmFlags) execute(cmd *cobra.Command, p *recovery.Plan) error {
	if err := cli.PrintReport(cmd, c.json, p); err != nil {
		return err
	}
	if c.dryRun || p.Idle {
		return nil
	}
	if err := c.ask(cmd, p); err != nil {
		return err
	}
	err := p.Do(cmd.Context(), cli.StderrOf(cmd))
	return cli.Fail(cli.StoreExitCode(err), err)
}

// interactive reports whether in is a terminal.
func interactive(in io.Reader) bool {
	f, ok := in.(*os.File)
	return ok && terminal.Is(f)
}

// ask returns nil if the user consents to the plan.
func (c *confirmFlags) ask(cmd *cobra.Command, p *recovery.Plan) error {
	switch {
	case c.yes && p.Loud && !c.acceptLoss:
		return cli.Fail(cli.ExitUsage, errors.New("nothing was changed: data may be lost permanently; to accept that, add --i-accept-data-loss (a flag of paxos repair new-cluster)"))
	case c.yes:
		return nil
	case !interactive(cmd.InOrStdin()):
		return cli.Fail(cli.ExitUsage, errors.New("nothing was changed: stdin is not a terminal; use --yes or --dry-run"))
	}
	word := cmp.Or(p.Word, "yes")
	fmt.Fprintf(cmd.ErrOrStderr(), "Type %q to continue: ", word)
	line, err := readAnswer(cmd.Context(), cmd.InOrStdin())
	if err != nil {
		fmt.Fprintln(cmd.ErrOrStderr()) // end the line of the prompt
		return err
	}
	if strings.TrimSpace(line) != word {
		return cli.Fail(cli.ExitFailed, errors.New("not confirmed; nothing was changed"))
	}
	return nil
}

// readAnswer reads a line. If ctx ends first, the read continues, and its result is discarded.
func readAnswer(ctx context.Context, in io.Reader) (string, error) {
	var line string
	var err error
	read := make(chan struct{})
	go func() {
		defer close(read)
		line, err = bufio.NewReader(in).ReadString('\n')
	}()
	select {
	case <-ctx.Done():
		return "", cli.Fail(cli.ExitFailed, errors.New("interrupted; nothing was changed"))
	case <-read:
		if errors.Is(err, io.EOF) {
			err = nil
		}
		return line, err
	}
}

// newClusterName returns the name of a new cluster and the id derived from it. It
// generates a unique name if name is empty.
func newClusterName(name string) (string, protocol.ClusterID, error) {
	if name == "" {
		name = "recovered-" + rand.Text()[:10]
	}
	if !config.ValidName(name) {
		return "", 0, cli.Fail(cli.ExitUsage, fmt.Errorf("--cluster-name %q: want one word of up to 64 printable ASCII characters", name))
	}
	return name, config.Servers(nil).ClusterID(name), nil
}

// lockFolder locks the folder of a store. If unfinished is not nil, it must be
// carried out before anything else.
func lockFolder(dir string) (folder *recovery.Folder, unfinished *recovery.Plan, err error) {
	return lockWith(recovery.Take, dir)
}

func lockWith(take func(dir string) (*recovery.Folder, error), dir string) (folder *recovery.Folder, unfinished *recovery.Plan, err error) {
	if folder, err = take(dir); err != nil {
		return nil, nil, cli.RecoveryFailure(err)
	}
	is, err := folder.Unfinished()
	if err == nil && is {
		unfinished, err = recovery.FinishPlan(folder)
	}
	if err != nil {
		return nil, nil, cli.RecoveryFailure(errors.Join(err, folder.Close()))
	}
	return folder, unfinished, nil
}

// lockStore is lockFolder for a folder that must hold a store, so that a mistyped one is not created.
func lockStore(dir string) (*recovery.Folder, *recovery.Plan, error) {
	if err := checkHasStore(dir); err != nil {
		return nil, nil, err
	}
	return lockFolder(dir)
}

// lockSource is lockStore for a folder that may be read-only, and whose store may have lost its identity file.
func lockSource(dir string) (*recovery.Folder, *recovery.Plan, error) {
	if err := checkHasStore(dir); err != nil && !datadir.HasStore(dir) {
		return nil, nil, err
	}
	return lockWith(recovery.TakeSource, dir)
}

func checkHasStore(dir string) error {
	if _, err := storage.ReadIdentity(dir); err != nil && !errors.Is(err, storage.ErrCorrupt) && !datadir.Judge(vfs.OS{}, dir, 0).Interrupted() {
		return cli.Fail(cli.ExitRefused, err)
	}
	return nil
}

// checkAddressFree returns an error if a process already listens at the address of a new store. Clients
// could reach the wrong server, or the new one could not listen.
func checkAddressFree(ctx context.Context, address string) error {
	if !recovery.Listens(cli.PlatformOf(ctx), address) {
		return nil
	}
	return cli.Fail(cli.ExitFailed, fmt.Errorf("another process listens on %s; stop it, or choose another address with --node", address))
}

// planJoin plans how a store joins the running cluster s.
func planJoin(ctx context.Context, s cli.ListServers, p *recovery.Plan, j *recovery.Join) error {
	if err := checkAddressFree(ctx, j.Address); err != nil {
		return err
	}
	c, err := s.Client()
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { c.Close() })
	j.Cluster = c
	return cli.RecoveryFailure(j.Plan(ctx, p))
}

// joinFlags holds the flags that determine the member a repaired store becomes.
type joinFlags struct {
	cluster string
	node    string
	id      uint32
}

func (a *joinFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&a.cluster, "cluster", "", "cluster `FILE` of the running list servers")
	flags.StringVar(&a.node, "node", "", "`HOST:PORT` of the list server (default: the address of its member)")
	flags.Uint32Var(&a.id, "id", 0, "number `N` of the multicast role, list server or program's node; a voter needs a new one")
	cmd.MarkFlagsMutuallyExclusive("cluster", "id")
}

// plan plans how the new store joins its cluster.
func (a *joinFlags) plan(ctx context.Context, f *cli.ListFlags, p *recovery.Plan, s repairTarget, dryRun bool) error {
	role, err := a.role(s)
	switch {
	case err != nil:
		return err
	case role != nil:
		return a.planRole(ctx, p, s, *role)
	}
	if err := refuseProgram(s.source); err != nil {
		return err
	}
	if a.cluster == "" {
		if dryRun {
			if err := cmp.Or(s.source.Whole(ctx, p), rebuilds.CheckMovable(s.dir)); err != nil {
				return cli.RecoveryFailure(err)
			}
			p.Steps = append(p.Steps, "with --cluster FILE: remove this server from the cluster, add it under a new number, and create a new store")
			return nil
		}
		return cli.Fail(cli.ExitUsage, errors.New("--cluster FILE is required: the store has lost its vote and must join the cluster again, under a new number; "+
			"for a multicast acceptor, run 'paxos acceptors add' with a new number, and start that one with --join"))
	}
	return a.planServer(ctx, f, p, s)
}

func (a *joinFlags) planServer(ctx context.Context, f *cli.ListFlags, p *recovery.Plan, s repairTarget) error {
	servers, err := f.ResolveFile(ctx, a.cluster)
	if err != nil {
		return err
	}
	address, members, err := a.address(ctx, f, servers.All[0].Port, s.old)
	if err != nil {
		return err
	}
	j := &recovery.Join{Folder: s.folder, Address: address, File: a.cluster, Source: s.source, Now: time.Now()}
	if s.source == nil {
		cluster, err := recovery.ParseClusterID(members.Cluster)
		if err != nil {
			return err
		}
		j.Source = recovery.Fetched(s.dir, cluster, func(ctx context.Context, out io.Writer) error { return fetchBackup(ctx, servers, false, out) })
	}
	return planJoin(ctx, servers, p, j)
}

// address returns the address of the server: --node, or else that of its member.
func (a *joinFlags) address(ctx context.Context, f *cli.ListFlags, port uint16, old *storage.Identity) (address string, m listclient.Membership, err error) {
	err = f.Call(ctx, a.cluster, func(ctx context.Context, c *listclient.Client) error {
		m, err = c.Members(ctx)
		return err
	})
	if err != nil {
		return "", m, fmt.Errorf("list the cluster members: %w; check the cluster with paxos status; to replace a node of a Go program: %s", err, datadir.Rejoin)
	}
	if a.node != "" {
		address, err = cli.MemberAddress(a.node, port)
		return address, m, cli.Fail(cli.ExitUsage, err)
	}
	at := slices.IndexFunc(m.Members, func(x listclient.Member) bool { return old != nil && x.ID == old.ID })
	if at < 0 {
		return "", m, cli.Fail(cli.ExitUsage, errors.New("--node HOST:PORT is required: this folder has no identity of a current member"))
	}
	return m.Members[at].Address, m, nil
}

// role returns the identity of the old store if it belongs to a multicast role, or if
// --id gives the new number; else nil. If the old identity is lost and --id is given,
// cluster and role are those of the source.
func (a *joinFlags) role(s repairTarget) (*storage.Identity, error) {
	old := s.old
	if old == nil && a.id != 0 {
		if s.source == nil {
			return nil, cli.Fail(cli.ExitUsage, errors.New("--from is required: a folder or backup of a process with the same role, which identifies the cluster"))
		}
		old = &storage.Identity{Cluster: s.source.Cluster(), Role: s.source.Role()}
	}
	if old == nil || old.Role == protocol.RoleServer && a.id == 0 {
		return nil, nil
	}
	return old, nil
}

// planRole plans for a store whose number is given.
func (a *joinFlags) planRole(ctx context.Context, p *recovery.Plan, s repairTarget, old storage.Identity) error {
	if s.source == nil {
		return cli.Fail(cli.ExitUsage, errors.New("--from is required: a folder or backup with the list"))
	}
	want := storage.Identity{Cluster: old.Cluster, Role: old.Role, ID: old.ID}
	switch {
	case a.id != 0:
		want.ID = protocol.NodeID(a.id)
	case want.Role == protocol.RoleAcceptor:
		return cli.Fail(cli.ExitUsage, errors.New("--id N is required: the acceptor has lost its vote and must join again, under a number that was never used"))
	}
	r := &recovery.Reissue{Folder: s.folder, Want: want, Source: s.source, Now: time.Now()}
	return cli.RecoveryFailure(r.Plan(ctx, p))
}

// repairTarget is the folder of a repaired store and the source of its data.
type repairTarget struct {
	folder *recovery.Folder
	old    *storage.Identity // identity of the store in the folder; nil: unreadable
	source recovery.Source   // nil: the running cluster
	dir    string
}

// refuseProgram returns an error if the source belongs to a program with a state machine. The nodes
// of such a program do not answer the requests of a joining list server.
func refuseProgram(source recovery.Source) error {
	if source == nil || source.Images().Newest.Index == 0 {
		return nil
	}
	return cli.Fail(cli.ExitRefused, fmt.Errorf("%w: %s; it contains an image of a program's state, which only that program's nodes can restore: remove the node (RemoveMember), "+
		"add it again (AddMember), and start it with an empty folder and Options.Join; or, to reduce network traffic, run paxos repair rebuild DIR --id N --from this source, "+
		"where N is the number from AddMember", storage.ErrImages, source.About()))
}

// openBackup opens a backup. One from standard input is copied to a temporary file.
func openBackup(ctx context.Context, path string) (recovery.Source, error) {
	if path != input.Stdin {
		return recovery.OpenBackup(path)
	}
	in, err := cli.FilesOf(ctx).Open(path)
	if err != nil {
		return nil, cli.Fail(cli.ExitUsage, err)
	}
	dir := filepath.Clean(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp")) // /tmp is often in memory
	source, err := recovery.CopyBackup(input.Name(path), in, dir)
	if failed, ok := errors.AsType[*os.PathError](err); ok && filepath.Dir(failed.Path) == dir {
		err = fmt.Errorf("%w; set TMPDIR to a writable folder with space for the backup", err)
	}
	return source, err
}
