package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"paxos/internal/lab/local/process"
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

// Leader returns the running proposer that has led with the highest ballot, if it became
// leader after since. It returns nil otherwise. The order of the log lines does not
// count: in a contested election, the loser can log that it leads after the winner has.
func (c *Cluster) Leader(since time.Time) (*process.Process, error) {
	var leader *process.Process
	var highest protocol.Ballot
	var elected time.Time
	for _, p := range c.Living() {
		if !strings.HasPrefix(p.Name, protocol.RoleProposer.String()) {
			continue
		}
		found, err := entries(p.Log, leadingMessage)
		if err != nil {
			return nil, fmt.Errorf("find the leader: %w", err)
		}
		for _, e := range found {
			var b protocol.Ballot
			if _, err := fmt.Sscanf(e.Ballot, "%d.%d.", &b.Round, &b.Proposer); err != nil {
				return nil, fmt.Errorf("find the leader: %s: ballot %q: %w", p.Log, e.Ballot, err)
			}
			if highest.Less(b) {
				leader, highest, elected = p, b, e.Time
			}
		}
	}
	if !elected.After(since) {
		return nil, nil
	}
	return leader, nil
}

// WaitLeader waits until a running proposer has become leader after since.
func (c *Cluster) WaitLeader(ctx context.Context, since time.Time) (leader *process.Process, err error) {
	err = c.Wait(ctx, "a leader", func() (bool, error) {
		leader, err = c.Leader(since)
		return leader != nil, err
	})
	return leader, err
}

// WaitStarted waits until every running role with a store has
// opened it. Before that, a request to stop kills the process.
func (c *Cluster) WaitStarted(ctx context.Context) error {
	return c.Wait(ctx, "all roles to have started", func() (bool, error) {
		for _, p := range c.Living() {
			if p.Store == "" {
				continue
			}
			found, err := entries(p.Log, startedMessage)
			if err != nil || len(found) == 0 || found[len(found)-1].Time.Before(p.Began()) {
				return false, err
			}
		}
		return true, nil
	})
}

// Stopped adds up the statistics that all processes of the given roles logged on clean shutdowns.
func (c *Cluster) Stopped(roles ...protocol.Role) (sum Stopped, err error) {
	logs, err := os.ReadDir(c.Logs)
	if err != nil {
		return sum, err
	}
	for _, log := range logs {
		if !slices.ContainsFunc(roles, func(r protocol.Role) bool { return strings.HasPrefix(log.Name(), r.String()) }) {
			continue
		}
		found, err := entries(filepath.Join(c.Logs, log.Name()), stoppedMessage)
		if err != nil {
			return sum, err
		}
		for _, e := range found {
			sum.Fsyncs += e.Fsyncs
			sum.Checkpoints += e.Checkpoints
			sum.Length += e.Length
		}
	}
	return sum, nil
}
