package replica

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/rpc"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"paxos/internal/lab/bench/load"
)

// socket returns the path of a child's socket.
func socket(dir string) string { return filepath.Join(dir, "ask") }

// serve answers the parent until ctx ends, then closes the driver.
func serve(ctx context.Context, dir string, d Driver) (err error) {
	defer func() { err = errors.Join(err, d.Close()) }()
	l, err := net.Listen("unix", socket(dir))
	if err != nil {
		return fmt.Errorf("listen for the parent: %w", err)
	}
	defer l.Close()
	server := rpc.NewServer()
	if err := server.RegisterName("Child", &child{ctx, d}); err != nil {
		return err
	}
	go server.Accept(l)
	<-ctx.Done()
	return nil
}

// child contains the methods that the parent can call, with the signatures that net/rpc requires.
type child struct {
	ctx    context.Context
	driver Driver
}

// Nothing is an empty argument.
type Nothing struct{}

// Ready reports whether load can be generated here.
func (c *child) Ready(_ Nothing, ready *bool) error {
	*ready = c.driver.Ready(c.ctx)
	return nil
}

// Run generates load, and returns when it has ended.
func (c *child) Run(p load.Phase, result *load.Result) (err error) {
	*result, err = c.driver.Run(c.ctx, p)
	return err
}

// Replace calls the driver, which must be a Member.
func (c *child) Replace(lost int, _ *Nothing) error { return c.driver.(Member).Replace(c.ctx, lost) }

// Progress calls the driver, which must be a Member.
func (c *child) Progress(_ Nothing, progress *uint64) (err error) {
	*progress, err = c.driver.(Member).Progress()
	return err
}

// Spec describes what a child runs. It is passed as JSON in an argument.
type Spec struct {
	System      string   // selects the driver
	ID          int      // of a replica: 1 to len(Addresses); of a client: from 0
	Dir         string   // existing directory of the child
	Addresses   []string // host:port of all replicas, on loopback
	Clients     []string // addresses for clients, if they differ
	Config      string   // config file, if the system has one
	Replacement bool     // the replica takes the place of one that has lost its disk
}

// Driver is a running replica or client.
type Driver interface {
	// Ready reports whether load can be generated here now: whether
	// a replica leads, or whether a client can begin.
	Ready(ctx context.Context) bool
	// Run generates load.
	Run(ctx context.Context, p load.Phase) (load.Result, error)
	// Close stops the replica or client.
	Close() error
}

// Member is the Driver of a server whose cluster can replace a member.
type Member interface {
	// Replace prepares the cluster for the Replacement of another replica. It may be repeated after an error.
	Replace(ctx context.Context, lost int) error
	// Progress returns a number that grows with each write in this replica's store, and is equal at equal replicas.
	Progress() (uint64, error)
}

// Open starts a driver.
type Open func(context.Context, Spec) (Driver, error)

// Main is the main function of a child: it runs what its only argument
// describes, until SIGTERM. drivers contains the drivers by system name.
func Main(drivers map[string]Open) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := runChild(ctx, drivers, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runChild(ctx context.Context, drivers map[string]Open, args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("%d arguments: want one, what to play", len(args))
	}
	var spec Spec
	if err := json.Unmarshal([]byte(args[0]), &spec); err != nil {
		return fmt.Errorf("what to play: %w", err)
	}
	open, ok := drivers[spec.System]
	if !ok {
		return fmt.Errorf("this program does not play %q", spec.System)
	}
	d, err := open(ctx, spec)
	if err != nil {
		return fmt.Errorf("start %s %d in %s: %w", spec.System, spec.ID, spec.Dir, err)
	}
	return serve(ctx, spec.Dir, d)
}
