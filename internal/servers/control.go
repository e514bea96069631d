package servers

import (
	"fmt"
	"slices"

	"paxos/internal/process"
)

// Spec describes the process of server i with the common arguments, followed by args. If
// it has no store yet, it is started with --init or --join, which never delete anything.
func (c *Cluster) Spec(i int, args ...string) process.Spec {
	s := process.Spec{
		Name:   processName(i),
		Binary: c.options.Binary,
		Args:   []string{"server", "--cluster", c.File(), "--port", fmt.Sprint(c.options.Port), "--node", c.Address(i), "--data-dir", c.DataDir(i)},
		Store:  c.DataDir(i),
		Init:   []string{"--init"},
		Log:    c.LogPath(i),
	}
	if i > len(c.servers) {
		s.Init = []string{"--join"} // it gets the name from the cluster
	} else {
		s.Args = append(s.Args, "--cluster-name", c.name)
	}
	s.Args = slices.Concat(s.Args, c.options.Args, args)
	if c.options.Network != nil {
		s.Within = c.options.Network.Within(i)
	}
	return s
}

func processName(i int) string { return fmt.Sprintf("server %d", i) }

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
func (c *Cluster) Process(i int) *process.Process { return c.Latest(processName(i)) }

// Running reports whether server i runs; it does while it is paused.
func (c *Cluster) Running(i int) bool {
	p := c.Process(i)
	return p != nil && !p.Ended()
}

// Kill ends server i with SIGKILL.
func (c *Cluster) Kill(i int) error {
	return c.with(i, func(p *process.Process) error { p.Kill(); return nil })
}

// Pause stops server i with SIGSTOP: it keeps its connections, but does nothing.
func (c *Cluster) Pause(i int) error { return c.with(i, (*process.Process).Pause) }

// Resume continues a paused server.
func (c *Cluster) Resume(i int) error { return c.with(i, (*process.Process).Resume) }

// Stop shuts down server i with SIGTERM. It returns an error if the shutdown was not clean.
func (c *Cluster) Stop(i int) error { return c.with(i, (*process.Process).Stop) }

// Restart starts server i again on its store; if it still runs, it is killed first.
func (c *Cluster) Restart(i int, args ...string) error {
	if c.Running(i) {
		c.Process(i).Kill()
	}
	return c.Start(i, args...)
}

func (c *Cluster) with(i int, do func(*process.Process) error) error {
	p := c.Process(i)
	if p == nil {
		return fmt.Errorf("server %d was never started", i)
	}
	return do(p)
}

// StopAll shuts down all servers concurrently.
func (c *Cluster) StopAll() error { return c.Set.Stop() }
