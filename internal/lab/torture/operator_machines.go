package torture

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/local/process"
	"paxos/protocol"
	"paxos/vfs"
)

// machine is an address and a folder, on which the operator runs a list server or a node of the program.
type machine struct {
	name    string
	address string
	spec    process.Spec // start sets its program and arguments

	firstPeers []string        // the first members, if it was one of them
	listed     []string        // its own cluster file; nil: each start gets the right one
	standing   []string        // flags of every start
	earlier    bool            // it has Options.Earlier installed
	witness    bool            // its store is that of a witness
	lost       bool            // an incident has destroyed its store
	unused     protocol.NodeID // a repair has made this member's store here, which counts as lost although it is intact
	stopped    bool            // by the operator
	takeBack   func()          // returns it to the supervisor; nil unless it is lent
}

// machines returns those that can be members.
func (o *operator) machines() []*machine { return append(slices.Clone(o.homes), o.spare) }

func (m *machine) at() string { return m.address }

// addressesOf returns the addresses of machines or hosts.
func addressesOf[M interface{ at() string }](machines []M) (all []string) {
	for _, m := range machines {
		all = append(all, m.at())
	}
	return all
}

func (o *operator) setOf(m *machine) *process.Set {
	if slices.Contains(o.homes, m) {
		return o.fleet.Set
	}
	return o.own
}

// process returns the latest process of a machine, or nil.
func (o *operator) process(m *machine) *process.Process { return o.setOf(m).Latest(m.spec.Name) }

func (o *operator) running(m *machine) bool {
	p := o.process(m)
	return p != nil && !p.Ended()
}

// borrow takes a machine from the supervisor until the round ends. Until then its process may exit with
// an error, which does not fail the check processes. When the round is settled, it must work with its store.
func (o *operator) borrow(m *machine) {
	if i := slices.Index(o.homes, m); i >= 0 && m.takeBack == nil {
		m.takeBack = o.supervisor.lend(i)
	}
}

// store returns the folder of a machine's store.
func (o *operator) store(m *machine) string {
	if o.shape.hosted() && m != o.scratch {
		return filepath.Join(m.spec.Store, o.name)
	}
	return m.spec.Store
}

// clusterFile writes a cluster file.
func (o *operator) clusterFile(addresses []string) (string, error) {
	path := o.newPath("servers")
	return path, os.WriteFile(path, []byte(strings.Join(addresses, "\n")+"\n"), 0o644)
}

// start starts a stopped machine, with flags for this start only.
func (o *operator) start(m *machine, flags ...string) error {
	peers := addressesOf(o.machines())
	flags = slices.Concat(m.standing, flags)
	switch {
	case m.listed != nil:
		peers = m.listed
	case m == o.twin, m == o.scratch:
		peers = []string{m.address}
	case slices.Contains(flags, "--init"):
		peers = m.firstPeers
	case m != o.spare && !slices.Contains(flags, "--join") && !slices.Contains(flags, "--join-later"):
		peers = addressesOf(o.homes)
	}
	spec, err := o.specOf(m, peers)
	if err != nil {
		return err
	}
	o.borrow(m)
	o.log.Printf("start %s: %s %v %v", m.name, cmp.Or(spec.Binary, "paxos"), spec.Args, flags)
	spec.Args = append(spec.Args, flags...)
	spec.Init = nil
	m.stopped = false
	_, err = o.setOf(m).Start(spec)
	return err
}

// specOf returns what all starts of a machine have in common.
func (o *operator) specOf(m *machine, peers []string) (process.Spec, error) {
	spec := m.spec
	if o.servers != nil {
		file, err := o.clusterFile(peers)
		if err != nil {
			return spec, err
		}
		spec.Binary = o.options.Binary
		spec.Args = slices.Concat([]string{"server", "--cluster", file, "--node", m.address, "--data-dir", spec.Store}, o.servers.args)
	} else {
		shape := o.shape
		if m == o.scratch { // a host's group cannot be restored under its own name
			shape.network = "mount"
		}
		spec.Binary = o.options.Program
		spec.Args = append(programArgs(m.address, peers, spec.Store), shape.args()...)
	}
	if m != o.scratch && o.name != "" {
		spec.Args = append(spec.Args, "--cluster-name", o.name)
	}
	if m.witness {
		spec.Args = append(spec.Args, "--witness")
	}
	if m.earlier {
		spec.Binary = o.options.Earlier
	}
	return spec, nil
}

// handBack returns all machines to the supervisor, which then starts the release that each has installed.
func (o *operator) handBack() error {
	for i, m := range o.homes {
		if m.takeBack == nil {
			continue
		}
		spec, err := o.specOf(m, addressesOf(o.homes))
		if err != nil {
			return err
		}
		o.fleet.install(i, spec.Binary, spec.Args)
		m.takeBack()
		m.takeBack = nil
	}
	return nil
}

// stop ends the process of a machine with SIGTERM, if it has one.
func (o *operator) stop(m *machine) error {
	o.borrow(m)
	p := o.process(m)
	if p == nil || m.stopped {
		return nil
	}
	m.stopped = true
	o.http.CloseIdleConnections() // a server waits for connections that have not sent a request yet
	err := p.Stop()
	o.log.Printf("stopped %s: exit code %d", m.name, p.ExitCode())
	return crashed(err)
}

// kill is stop with SIGKILL.
func (o *operator) kill(m *machine) error {
	if o.borrow(m); o.running(m) {
		o.process(m).Kill()
	}
	return o.stop(m)
}

// crashed returns errCrashed if the error of a process shows a panic, or that SIGTERM did not end it.
func crashed(err error) error {
	if err == nil || errors.Is(err, process.ErrFailed) {
		return nil
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && !strings.Contains(exit.String(), "abort") {
		return nil
	}
	return fmt.Errorf("%w: %w", errCrashed, err)
}

// erase stops a machine, and empties its folder.
func (o *operator) erase(m *machine) error {
	if err := o.stop(m); err != nil {
		return err
	}
	m.witness = false
	return removeFrom(m.spec.Store, "")
}

// removeFrom deletes the entries of a folder that have a prefix. The folder stays: it may be a link to a disk.
// No power cut brings the entries back.
func removeFrom(dir, prefix string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	return errors.Join(err, vfs.OS{}.SyncDir(dir))
}

// copyStopped copies the folder of a store on which no process runs.
func copyStopped(to, from string) error {
	// A killed process leaves its socket behind, and CopyFS cannot copy sockets.
	err := fs.WalkDir(os.DirFS(from), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Name() == datadir.Socket {
			return os.Remove(filepath.Join(from, path))
		}
		return err
	})
	if err != nil {
		return err
	}
	return os.CopyFS(to, os.DirFS(from))
}
