package torture

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"paxos/internal/lab/local/servers"
)

// Workloads: the clients' operations and the kind of cluster they run against.
const (
	Append   = "append"   // append to the list of list servers, and read it
	Register = "register" // write and read the last value of that list
	Roles    = "roles"    // submit values to the multicast roles
	KV       = "kv"       // read, write, delete, and compare-and-set keys of a key-value store
)

// Workloads returns the names of all workloads.
func Workloads() []string { return []string{Append, Register, Roles, KV} }

// Options configure a run. The names are those of Jepsen's command line.
type Options struct {
	// Dir is the run's folder. It must be empty or not exist.
	Dir string
	// Binary is the program that runs as the members; empty means the current executable.
	Binary string
	// Program is the program that runs as the members for workload KV. It must
	// implement the interface described in docs/internals/torture.md, "Your own program".
	Program string
	// Earlier is a build of the previous release, of Program or else of Binary.
	// The nemesis operator upgrades and downgrades the members with it.
	Earlier string

	Workload    string
	Nodes       int           // list servers, or acceptors: 1 to 7
	Concurrency int           // number of client processes: 1 to 100
	Rate        float64       // operations per second of all clients together; 0: no limit
	TimeLimit   time.Duration // duration of faults and load; healing and checks follow
	Rounds      int           // number of faults after which they end before TimeLimit; 0: no limit
	Nemeses     []string      // see Nemeses
	Interval    time.Duration // time between two actions of the nemeses
	Seed        uint64        // seed of all random choices of clients and nemeses

	// Progress, if not nil, is called periodically with the state of the run.
	Progress func(Progress)

	loopback bool            // do not create a separate network, even as root; for tests
	started  func(*fleet)    // called when the cluster accepts commands; for tests
	prolong  func(*run) bool // reports whether faults and load continue for another TimeLimit; for tests
}

// ErrUsage is returned when a run with the given options is not possible.
var ErrUsage = errors.New("this run is not possible")

// plan is derived from the options.
type plan struct {
	kinds   []kind
	network bool // a separate network
	disks   bool // separate disks
}

func (o *Options) plan() (p plan, err error) {
	if err := o.check(); err != nil {
		return p, fmt.Errorf("%w: %w", ErrUsage, err)
	}
	if p.kinds, err = findKinds(o.Nemeses); err != nil {
		return p, fmt.Errorf("%w: %w", ErrUsage, err)
	}
	for _, k := range p.kinds {
		if o.Nodes < k.least {
			return p, fmt.Errorf("%w: nemesis %s: it needs --nodes %d at least", ErrUsage, k.name, k.least)
		}
		if k.servers && o.Workload != Append && o.Workload != Register {
			return p, fmt.Errorf("%w: nemesis %s: it needs list servers: use --workload %s or %s", ErrUsage, k.name, Append, Register)
		}
	}
	if err := Possible(o.Nemeses...); err != nil {
		return p, fmt.Errorf("%w: %w", ErrUsage, err)
	}
	p.disks = slices.ContainsFunc(p.kinds, func(k kind) bool { return k.disks })
	p.network = slices.ContainsFunc(p.kinds, func(k kind) bool { return k.network }) || !o.loopback && servers.NetworkPossible() == nil
	return p, nil
}

func (o *Options) operated() bool { return slices.Contains(o.Nemeses, operatorName) }

func (o *Options) cutsPower() bool { return slices.Contains(o.Nemeses, power) }

// check checks the options, and resolves the paths of programs.
func (o *Options) check() error {
	switch {
	case o.Nodes < 1 || o.Nodes > 7:
		return fmt.Errorf("--nodes %d: want 1 to 7", o.Nodes)
	case o.Concurrency < 1 || o.Concurrency > 100:
		return fmt.Errorf("--concurrency %d: want 1 to 100", o.Concurrency)
	case !slices.Contains(Workloads(), o.Workload):
		return fmt.Errorf("--workload %q: there are %s", o.Workload, strings.Join(Workloads(), ", "))
	case o.Rate < 0:
		return fmt.Errorf("--rate %g: want at least 0", o.Rate)
	case o.Rounds < 0:
		return fmt.Errorf("--rounds %d: want at least 0", o.Rounds)
	case o.TimeLimit <= 0:
		return fmt.Errorf("--time-limit %s: want more than 0", o.TimeLimit)
	case o.Interval <= 0:
		return fmt.Errorf("--nemesis-interval %s: want more than 0", o.Interval)
	case o.Workload == KV && o.Program == "":
		return errors.New("--workload kv: name the --program that plays the nodes")
	case o.Workload != KV && o.Program != "":
		return fmt.Errorf("--program goes with --workload %s only", KV)
	case o.Workload == Roles && o.operated():
		return fmt.Errorf("nemesis %s: use --workload %s, %s or %s", operatorName, Append, Register, KV)
	case o.Earlier != "" && !o.operated():
		return fmt.Errorf("--earlier goes with --nemesis %s only", operatorName)
	}
	return errors.Join(resolve("--program", &o.Program), resolve("--earlier", &o.Earlier))
}

// resolve replaces the name of a program by its absolute path, unless it is empty.
func resolve(flag string, program *string) error {
	if *program == "" {
		return nil
	}
	path, err := exec.LookPath(*program)
	if err == nil {
		*program, err = filepath.Abs(path)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", flag, err)
	}
	return nil
}

// Possible returns an error that names what this machine lacks for a run with these nemeses.
func Possible(nemeses ...string) error {
	kinds, err := findKinds(nemeses)
	if err != nil {
		return err
	}
	return possible(kinds, os.Geteuid() == 0)
}

func possible(kinds []kind, root bool) error {
	for _, k := range kinds {
		var err error
		switch {
		case (k.network || k.disks) && !root:
			err = errors.New("it needs root on Linux; kill, pause, trim, damage, wipe-majority and operator do without")
		case k.network:
			err = servers.NetworkPossible()
		case k.disks:
			err = disksPossible()
		}
		if err == nil && k.name == power {
			_, err = loopFileSystems()
		}
		if err != nil {
			return fmt.Errorf("nemesis %s: %w", k.name, err)
		}
	}
	return nil
}
