package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"paxos/protocol"
)

// Messages in the roles' logs that this package reads.
const (
	startedMessage = "started" // a role has opened its store and handles signals
	leadingMessage = "leading" // a proposer became leader
	stoppedMessage = "stopped" // a role was shut down cleanly
)

// Stopped contains the statistics that a role logs on a clean
// shutdown. They do not include earlier starts that were killed.
type Stopped struct {
	Fsyncs      uint64 `json:"fsyncs"`
	Checkpoints uint64 `json:"checkpoints"`
	Length      uint64 `json:"length"` // of the list, in values
}

// entry is one line of a log.
type entry struct {
	Message string    `json:"@message"`
	Time    time.Time `json:"@timestamp"`
	Ballot  string    `json:"ballot"` // of a leader: ROUND.PROPOSER.INCARNATION
	Stopped
}

// entries returns the lines of a log with the given message.
// Lines that are not JSON, such as those of a panic, are skipped.
func entries(path, message string) ([]entry, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var found []entry
	needle := []byte(`"@message":"` + message + `"`)
	for line := range bytes.Lines(text) {
		var e entry
		if bytes.Contains(line, needle) && json.Unmarshal(line, &e) == nil {
			found = append(found, e)
		}
	}
	return found, nil
}

// Leader is a proposer that logged that it became leader.
type Leader struct {
	*Process
	At time.Time // time of the log line
}

// Leader returns the running proposer that has led with the highest ballot, if it became
// leader after since. Its Process is nil otherwise. The order of the log lines does not
// count: in a contested election, the loser can log that it leads after the winner has.
func (c *Cluster) Leader(since time.Time) (Leader, error) {
	var leader Leader
	var highest protocol.Ballot
	for _, p := range c.Living() {
		if p.Role != protocol.RoleProposer {
			continue
		}
		found, err := entries(p.Log(), leadingMessage)
		if err != nil {
			return Leader{}, fmt.Errorf("find the leader: %w", err)
		}
		for _, e := range found {
			var b protocol.Ballot
			if _, err := fmt.Sscanf(e.Ballot, "%d.%d.", &b.Round, &b.Proposer); err != nil {
				return Leader{}, fmt.Errorf("find the leader: %s: ballot %q: %w", p.Log(), e.Ballot, err)
			}
			if highest.Less(b) {
				leader, highest = Leader{Process: p, At: e.Time}, b
			}
		}
	}
	if !leader.At.After(since) {
		return Leader{}, nil
	}
	return leader, nil
}

// WaitLeader waits until a running proposer has become leader after since.
func (c *Cluster) WaitLeader(ctx context.Context, since time.Time) (Leader, error) {
	var leader Leader
	err := c.Wait(ctx, "a leader", func() (bool, error) {
		var err error
		leader, err = c.Leader(since)
		return leader.Process != nil, err
	})
	return leader, err
}

// WaitStarted waits until every running role with a store has
// opened it. Before that, a request to stop kills the process.
func (c *Cluster) WaitStarted(ctx context.Context) error {
	return c.Wait(ctx, "all roles to have started", func() (bool, error) {
		for _, p := range c.Living() {
			if p.Role == protocol.RoleClient {
				continue
			}
			found, err := entries(p.Log(), startedMessage)
			if err != nil || len(found) == 0 || found[len(found)-1].Time.Before(p.Began()) {
				return false, err
			}
		}
		return true, nil
	})
}

// Wait polls answer until it returns true. It returns an error when ctx
// ends or a process exits unexpectedly. what names the condition in errors.
func (c *Cluster) Wait(ctx context.Context, what string, answer func() (bool, error)) error {
	err := c.Set.Wait(ctx, what, answer)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w; the logs are in %s", err, filepath.Dir(c.LogPath(protocol.RoleAcceptor, 1)))
	}
	return err
}

// Stopped adds up the statistics that all roles logged on
// clean shutdowns. Length is that of the longest list.
func (c *Cluster) Stopped() (Stopped, error) {
	var sum Stopped
	seen := make(map[string]bool)
	for _, p := range c.all() {
		if seen[p.Log()] {
			continue
		}
		seen[p.Log()] = true
		s, err := c.StoppedOf(p.Role, p.ID)
		if err != nil {
			return sum, err
		}
		sum.add(s)
	}
	return sum, nil
}

// StoppedOf is like Stopped, for all starts of one role.
func (c *Cluster) StoppedOf(role protocol.Role, id int) (Stopped, error) {
	var sum Stopped
	found, err := entries(c.LogPath(role, id), stoppedMessage)
	if err != nil {
		return sum, fmt.Errorf("read the log of %s: %w", name(role, id), err)
	}
	for _, e := range found {
		sum.add(e.Stopped)
	}
	return sum, nil
}

func (s *Stopped) add(t Stopped) {
	s.Fsyncs += t.Fsyncs
	s.Checkpoints += t.Checkpoints
	s.Length = max(s.Length, t.Length)
}
