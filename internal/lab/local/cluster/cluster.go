package cluster

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"paxos/internal/lab/local/process"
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
	// Interface is the network interface; the default is lo. On another one the roles run with
	// --insecure, so it must belong to an isolated network.
	Interface string
	// Args are passed to every role.
	Args []string
	// MemoryLimit is process.Spec.MemoryLimit of every role.
	MemoryLimit uint64
	// NoReserve lets acceptors and learners use all free space.
	NoReserve bool
	// NoOutput discards the learners' output, which would
	// otherwise compete for the disk with what is measured.
	NoOutput bool
	// PortCheck turns on the config key port_check.
	PortCheck bool
}

// Cluster is a set of child processes. Its methods are safe for concurrent use.
type Cluster struct {
	*process.Set
	options Options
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
	c.Logs = filepath.Join(o.Dir, "logs")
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
	if c.options.PortCheck {
		text += "port_check on\n"
	}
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
	return filepath.Join(c.Logs, name(role, id)+".log")
}

// OutputPath returns the path of the file with a role's stdout since its last start.
func (c *Cluster) OutputPath(role protocol.Role, id int) string {
	if role == protocol.RoleLearner && c.options.NoOutput {
		return os.DevNull
	}
	return filepath.Join(c.options.Dir, name(role, id)+".out")
}

func name(role protocol.Role, id int) string { return role.String() + "-" + strconv.Itoa(id) }

// Spec describes the process of a role with the common arguments, followed by
// args, and with --init if it has no store yet. Only a client may exit by itself.
func (c *Cluster) Spec(role protocol.Role, id int, args ...string) process.Spec {
	s := process.Spec{
		Name:   fmt.Sprintf("%s %d", role, id),
		Binary: c.options.Binary,
		Args:   []string{role.String(), "--id", strconv.Itoa(id), "--config", c.ConfigPath(), "--log-json"},
		Log:    c.LogPath(role, id),
		Output: c.OutputPath(role, id), // truncated: a learner starts again at the first value

		MemoryLimit: c.options.MemoryLimit,
	}
	if role == protocol.RoleClient {
		s.Input, s.Task = true, true
	} else {
		s.Store, s.Init = c.DataDir(role, id), []string{"--init"}
		s.Args = append(s.Args, "--data-dir", s.Store)
	}
	if c.options.Interface != "lo" {
		s.Args = append(s.Args, "--insecure")
	}
	if c.options.NoReserve && (role == protocol.RoleAcceptor || role == protocol.RoleLearner) {
		s.Args = append(s.Args, "--reserve", "0")
	}
	s.Args = slices.Concat(s.Args, c.options.Args, args)
	return s
}

// Start starts the process that Spec describes.
func (c *Cluster) Start(role protocol.Role, id int, args ...string) (*process.Process, error) {
	return c.Set.Start(c.Spec(role, id, args...))
}

// StartAll starts the acceptors, and the given numbers of proposers and learners.
func (c *Cluster) StartAll(proposers, learners int) error {
	counts := []int{c.options.Acceptors, proposers, learners}
	for i, role := range []protocol.Role{protocol.RoleAcceptor, protocol.RoleProposer, protocol.RoleLearner} {
		for id := 1; id <= counts[i]; id++ {
			if _, err := c.Start(role, id); err != nil {
				return err
			}
		}
	}
	return nil
}

// Restart starts the role of an ended process again, on the same store.
func (c *Cluster) Restart(p *process.Process) (*process.Process, error) { return c.Set.Start(p.Spec) }

// Process returns the last start of a role, or nil before the first.
func (c *Cluster) Process(role protocol.Role, id int) *process.Process {
	return c.Latest(c.Spec(role, id).Name)
}

// DiskBytes returns the disk usage of all stores, in bytes.
func (c *Cluster) DiskBytes() (int64, error) {
	return process.DiskBytes(filepath.Join(c.options.Dir, "data"))
}
