package servers

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"paxos/internal/lab/local/process"
	"paxos/internal/sys/config"
	"paxos/internal/sys/system"
	"paxos/vfs"
)

// Options configures a cluster.
type Options struct {
	// Dir is the cluster's directory. It is created if missing.
	// Data of an earlier cluster with the same servers is reused.
	Dir string
	// File is the cluster file. If it is empty, New creates one in Dir
	// for Count servers, on free ports of 127.0.0.1 or in Network.
	File string
	// Numbers, if not nil, has the number of each line of File in the names of
	// its store, log and process. The default is the position of the line.
	Numbers []int
	// Count is the number of servers in a created file; the default is 3.
	Count int
	// Port is the port of lines without one; the default is config.DefaultPort.
	Port uint16
	// Binary is the program that implements `server
	// --cluster FILE ...`; the default is the running one.
	Binary string
	// Args are passed to every server.
	Args []string
	// MemoryLimit is process.Spec.MemoryLimit of every server.
	MemoryLimit uint64
	// Network, if not nil, is where the servers run instead of this
	// host's own network. The caller must close it after the cluster.
	Network *Network
	// Simulation, if not nil, runs the servers inside this process. It excludes Binary, MemoryLimit and Network.
	Simulation Simulation

	// TLS and Token are used for requests to the servers.
	TLS   *tls.Config
	Token string
}

// Simulation runs servers in a simulated network.
type Simulation interface {
	process.Simulation
	// NewAddress returns an unused host:port.
	NewAddress() string
	// DialContext connects a client to a server.
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// addresses returns the addresses for count new servers.
func (o Options) addresses(count int) (all []string, err error) {
	if o.Simulation == nil {
		return o.Network.Addresses(count)
	}
	for range count {
		all = append(all, o.Simulation.NewAddress())
	}
	return all, nil
}

// Cluster is a set of list servers, numbered from 1 as in
// the cluster file. Its methods are safe for concurrent use.
type Cluster struct {
	*process.Set
	options Options
	name    string
	servers config.Servers
	client  *http.Client

	mu    sync.Mutex
	added config.Servers // servers that are not in the cluster file
}

// New creates the directory of a cluster, but starts no server. The caller must call Close.
func New(o Options) (*Cluster, error) {
	o.Count, o.Port = cmp.Or(o.Count, 3), cmp.Or(o.Port, config.DefaultPort)
	var err error
	if o.Dir, err = filepath.Abs(o.Dir); err != nil {
		return nil, err
	}
	if err := (vfs.OS{}).MkdirAll(o.Dir); err != nil {
		return nil, fmt.Errorf("create the cluster's folder: %w", err)
	}
	if o.File == "" {
		o.File = filepath.Join(o.Dir, "servers")
		if err := writeFile(o); err != nil {
			return nil, err
		}
	}
	servers, err := config.LoadServers(nil, o.File, o.Port)
	if err != nil {
		return nil, err
	}
	name, err := loadName(filepath.Join(o.Dir, "cluster-name"))
	if err != nil {
		return nil, err
	}
	c := &Cluster{options: o, name: name, servers: servers, client: o.Network.Client(o.TLS)}
	if o.Simulation == nil {
		c.Set = process.NewSet()
	} else {
		c.Set = process.NewSimulatedSet(o.Simulation)
		c.client.Transport.(*http.Transport).DialContext = o.Simulation.DialContext
	}
	c.Logs = o.Dir
	return c, nil
}

// writeFile creates the cluster file unless it exists, because the stores belong to its servers.
func writeFile(o Options) error {
	if _, err := os.Stat(o.File); err == nil {
		return nil
	}
	addresses, err := o.addresses(o.Count)
	if err != nil {
		return err
	}
	text := "# made by paxos for a cluster on this host\n" + strings.Join(addresses, "\n") + "\n"
	if err := os.WriteFile(o.File, []byte(text), system.FileMode); err != nil {
		return fmt.Errorf("write the cluster file: %w", err)
	}
	return nil
}

// loadName returns the name in a file, and creates the file with a random name if it does
// not exist. The file exists before any store does, so that a store never has another name.
func loadName(path string) (string, error) {
	text, err := os.ReadFile(path)
	name := strings.TrimSpace(string(text))
	switch {
	case err == nil && name != "" && config.ValidName(name):
		return name, nil
	case err == nil:
		return "", fmt.Errorf("%s: expected a cluster name, found %q", path, name)
	case !errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("read the cluster's name: %w", err)
	}
	name = "local-" + rand.Text()
	if err := vfs.Replace(vfs.OS{}, path, []byte(name+"\n")); err != nil {
		return "", fmt.Errorf("save the cluster's name: %w", err)
	}
	return name, nil
}

// Dir returns the cluster's directory.
func (c *Cluster) Dir() string { return c.options.Dir }

// File returns the path of the cluster file.
func (c *Cluster) File() string { return c.options.File }

// Count returns the number of servers, including those that were added.
func (c *Cluster) Count() int { return len(c.all()) }

// Address returns the host:port of server i.
func (c *Cluster) Address(i int) string { return c.all()[i-1].Address() }

// Addresses returns the host:port of all servers.
func (c *Cluster) Addresses() []string { return c.all().Addresses() }

func (c *Cluster) all() config.Servers {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Concat(c.servers, c.added)
}

// Add adds a server that is not in the cluster file, on a free address of 127.0.0.1, and
// returns its number. When it is started, it joins the cluster, so it must be a member by then.
// Its number equals its ID if servers become members in the order in which they are added here.
func (c *Cluster) Add() (int, error) {
	if c.options.Network != nil {
		return 0, errors.New("cannot add a server to a network of namespaces")
	}
	addresses, err := c.options.addresses(1)
	if err != nil {
		return 0, err
	}
	s, err := config.ParseServer(addresses[0], c.options.Port)
	if err != nil {
		return 0, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.added = append(c.added, s)
	return len(c.servers) + len(c.added), nil
}

// DataDir returns the directory of server i's store.
func (c *Cluster) DataDir(i int) string { return filepath.Join(c.options.Dir, c.label(i)) }

// LogPath returns the path of the file with server i's stderr since its first start.
func (c *Cluster) LogPath(i int) string { return filepath.Join(c.options.Dir, c.label(i)+".log") }

func (c *Cluster) label(i int) string { return "server-" + strconv.Itoa(c.Number(i)) }

// Number returns the number in the names of server i; see Options.Numbers.
func (c *Cluster) Number(i int) int {
	if i > len(c.options.Numbers) {
		return i
	}
	return c.options.Numbers[i-1]
}

// Close kills the remaining servers and waits until they have exited. The directory remains.
func (c *Cluster) Close() {
	c.Set.Close()
	c.client.CloseIdleConnections()
}

// FreeAddresses chooses count free addresses on 127.0.0.1. No other process
// chooses the same ones with this function while this process runs.
func FreeAddresses(count int) ([]string, error) {
	address := func(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
	chosen, err := process.ChoosePorts(count, func(port int) (io.Closer, error) { return net.Listen("tcp", address(port)) })
	if err != nil {
		return nil, err
	}
	var all []string
	for _, port := range chosen {
		all = append(all, address(port))
	}
	return all, nil
}

// Spec describes the process of server i with the common arguments, followed by args. If
// it has no store yet, it is started with --init or --join, which never delete anything.
func (c *Cluster) Spec(i int, args ...string) process.Spec {
	s := process.Spec{
		Name:   c.processName(i),
		Binary: c.options.Binary,
		Args:   []string{"server", "--cluster", c.File(), "--port", fmt.Sprint(c.options.Port), "--node", c.Address(i), "--data-dir", c.DataDir(i)},
		Store:  c.DataDir(i),
		Init:   []string{"--init"},
		Log:    c.LogPath(i),

		MemoryLimit: c.options.MemoryLimit,
	}
	if i > len(c.servers) {
		s.Init = []string{"--join"} // it gets the name from the cluster
	} else {
		s.Args = append(s.Args, "--cluster-name", c.name)
	}
	s.Args = slices.Concat(s.Args, c.options.Args, args)
	if c.options.Network != nil {
		c.options.Network.Place(&s, i)
	}
	return s
}

func (c *Cluster) processName(i int) string { return fmt.Sprintf("server %d", c.Number(i)) }

// Start starts the process that Spec describes.
func (c *Cluster) Start(i int, args ...string) error {
	spec := c.Spec(i, args...)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Running(i) {
		return fmt.Errorf("server %d is already running", i)
	}
	_, err := c.Set.Start(spec)
	return err
}

// StartAll starts all servers.
func (c *Cluster) StartAll() error {
	for i := range c.Count() {
		if err := c.Start(i + 1); err != nil {
			return err
		}
	}
	return nil
}

// Process returns the last start of server i, or nil before the first.
// Its methods kill, pause, resume and stop the server.
func (c *Cluster) Process(i int) *process.Process { return c.Latest(c.processName(i)) }

// Running reports whether server i runs; it does while it is paused.
func (c *Cluster) Running(i int) bool {
	p := c.Process(i)
	return p != nil && !p.Ended()
}

// Restart starts server i again on its store; if it still runs, it is killed first.
func (c *Cluster) Restart(i int, args ...string) error {
	if c.Running(i) {
		c.Process(i).Kill()
	}
	return c.Start(i, args...)
}
