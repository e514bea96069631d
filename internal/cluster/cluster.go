package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"paxos/internal/process"
	"paxos/protocol"
)

// Options configures a cluster.
type Options struct {
	// Dir is the cluster's directory. It is created if
	// missing, and must not contain data of another cluster.
	Dir string
	// Binary is the program that implements `acceptor --id 1 ...`; the default is the running one.
	Binary string
	// Acceptors is the size of the membership; the default is 3.
	Acceptors int
	// Interface is the network interface; the default is lo.
	Interface string
	// Args are passed to every role.
	Args []string
	// Within, if not nil, returns the command that a role runs within; see process.Spec.
	Within func(role protocol.Role, id int) []string
	// NoOutput discards the learners' output, which would
	// otherwise compete for the disk with what is measured.
	NoOutput bool
}

// Cluster is a set of child processes. Its methods are safe for concurrent use.
type Cluster struct {
	*process.Set // Check, Stop and Close are its methods
	options      Options

	mu        sync.Mutex
	processes []*Process // all processes ever started
}

// Process is one start of a role. Stdin is the input of a client, and nil for the other roles.
type Process struct {
	*process.Process
	Role protocol.Role
	ID   int

	args []string // in addition to the common ones
}

// New creates the directory and the config file of a cluster,
// but starts no process. The caller must call Close.
func New(o Options) (*Cluster, error) {
	o.Acceptors, o.Interface = cmp.Or(o.Acceptors, 3), cmp.Or(o.Interface, "lo")
	var err error
	if o.Dir, err = filepath.Abs(o.Dir); err != nil {
		return nil, err
	}
	for _, dir := range []string{"data", "logs"} {
		if err := os.MkdirAll(filepath.Join(o.Dir, dir), 0o755); err != nil {
			return nil, fmt.Errorf("create the cluster's folder: %w", err)
		}
	}
	c := &Cluster{Set: process.NewSet(), options: o}
	if err := c.writeConfig(); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// writeConfig keeps an existing config file, because the stores belong to its cluster.
func (c *Cluster) writeConfig() error {
	if _, err := os.Stat(c.ConfigPath()); err == nil {
		return nil
	}
	groups, err := FreeGroups()
	if err != nil {
		return err
	}
	text := "# made by paxos for a cluster on this host\n"
	for g, addr := range groups {
		text += fmt.Sprintf("%-9s %s %d\n", protocol.Group(g), addr.Addr(), addr.Port())
	}
	text += fmt.Sprintf("interface %s\nacceptor_count %d\ncluster local-%016x\n", c.options.Interface, c.options.Acceptors, rand.Uint64())
	if err := os.WriteFile(c.ConfigPath(), []byte(text), 0o644); err != nil {
		return fmt.Errorf("write the cluster's config file: %w", err)
	}
	return nil
}

// Dir returns the cluster's directory.
func (c *Cluster) Dir() string { return c.options.Dir }

// ConfigPath returns the path of the cluster's config file.
func (c *Cluster) ConfigPath() string { return filepath.Join(c.options.Dir, "cluster.conf") }

// DataDir returns the directory of a role's store.
func (c *Cluster) DataDir(role protocol.Role, id int) string {
	return filepath.Join(c.options.Dir, "data", name(role, id))
}

// LogPath returns the path of the file with a role's stderr since its first start.
func (c *Cluster) LogPath(role protocol.Role, id int) string {
	return filepath.Join(c.options.Dir, "logs", name(role, id)+".log")
}

// OutputPath returns the path of the file with a role's stdout since its last start.
func (c *Cluster) OutputPath(role protocol.Role, id int) string {
	if role == protocol.RoleLearner && c.options.NoOutput {
		return os.DevNull
	}
	return filepath.Join(c.options.Dir, name(role, id)+".out")
}

func name(role protocol.Role, id int) string { return role.String() + "-" + strconv.Itoa(id) }

// Start starts a role with the common arguments, followed by args, and with
// --init if it has no store yet. Only a client may exit by itself; see Check.
func (c *Cluster) Start(role protocol.Role, id int, args ...string) (*Process, error) {
	return c.launch(role, id, args, role == protocol.RoleClient)
}

// StartTask is Start for a role that its args cause to exit by itself.
func (c *Cluster) StartTask(role protocol.Role, id int, args ...string) (*Process, error) {
	return c.launch(role, id, args, true)
}

func (c *Cluster) launch(role protocol.Role, id int, args []string, task bool) (*Process, error) {
	var within []string
	if c.options.Within != nil {
		within = c.options.Within(role, id)
	}
	child, err := c.Set.Start(process.Spec{
		Within: within,
		Name:   fmt.Sprintf("%s %d", role, id),
		Binary: c.options.Binary,
		Args:   c.arguments(role, id, args),
		Log:    c.LogPath(role, id),
		Output: c.OutputPath(role, id), // truncated: a learner starts again at the first value
		Stdin:  role == protocol.RoleClient,
		Task:   task,
	})
	if err != nil {
		return nil, err
	}
	p := &Process{Process: child, Role: role, ID: id, args: args}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.processes = append(c.processes, p)
	return p, nil
}

func (c *Cluster) arguments(role protocol.Role, id int, more []string) []string {
	args := []string{role.String(), "--id", strconv.Itoa(id), "--config", c.ConfigPath(), "--log-json"}
	if role != protocol.RoleClient {
		args = append(args, "--data-dir", c.DataDir(role, id))
		// The file `identity` is written last: a store without it has never voted.
		if _, err := os.Stat(filepath.Join(c.DataDir(role, id), "identity")); errors.Is(err, os.ErrNotExist) {
			args = append(args, "--init")
		}
	}
	return slices.Concat(args, c.options.Args, more)
}

// Restart starts the role of an ended process again, on the same store.
func (c *Cluster) Restart(p *Process) (*Process, error) { return c.Start(p.Role, p.ID, p.args...) }

// Living returns the running processes.
func (c *Cluster) Living() []*Process {
	return slices.DeleteFunc(c.all(), func(p *Process) bool { return p.Ended() })
}

func (c *Cluster) all() []*Process {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.processes)
}

// DiskBytes returns the disk usage of all stores, in bytes.
func (c *Cluster) DiskBytes() (int64, error) {
	return process.DiskBytes(filepath.Join(c.options.Dir, "data"))
}
