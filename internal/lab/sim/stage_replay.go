package sim

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"

	"paxos/protocol"
)

// Replay returns a run of the simulator as a Stage, with the run's own faults, clients and checks.
// The caller only watches: Next continues until Ended.
func Replay(o Options) (*Stage, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	w := newWorld(o)
	s := newStage(w)
	s.run = newCoroutine(func() {
		s.failure = w.run()
		s.ended = true
	})
	return s, nil
}

// roleShift is the position of the role in a StageID.
const roleShift = 24

// StageID returns the number by which a Stage knows a process. That of a list server is its ID.
func StageID(p protocol.Peer) protocol.NodeID {
	if p.Role == protocol.RoleServer {
		return p.ID
	}
	return protocol.NodeID(p.Role)<<roleShift | p.ID%(1<<roleShift)
}

// StageName returns the name of the process with a StageID, such as "acceptor 2".
func StageName(id protocol.NodeID) string {
	return fmt.Sprintf("%s %d", cmp.Or(protocol.Role(id>>roleShift), protocol.RoleServer), id%(1<<roleShift))
}

// staged reports whether a Stage shows the endpoint. Clients are left out.
func (e *endpoint) staged() bool { return e.host != nil && !e.host.observer }

// Ended reports whether a run of the simulator has ended. Err returns the check that failed, if any.
func (s *Stage) Ended() bool { return s.ended }

// errReplay is returned by the methods that change the cluster.
var errReplay = errors.New("this is a run of the simulator, which cannot be changed")

// Close frees a run of the simulator that has not ended.
func (s *Stage) Close() {
	if s.run != nil && !s.ended {
		s.run.cut()
	}
	for _, h := range s.w.hosts {
		h.follower.abandon()
	}
}

// stepped suspends a run of the simulator after each event.
func (s *Stage) stepped() {
	if s != nil && s.run != nil {
		s.run.pause()
	}
}

// CommandName returns the name of a command of the simulator's clients: the numbers of the client
// and of the command.
func CommandName(command []byte) string {
	if len(command) < payloadHead {
		return fmt.Sprintf("%x", command)
	}
	return fmt.Sprintf("%d.%d", binary.BigEndian.Uint32(command), binary.BigEndian.Uint32(command[4:]))
}
