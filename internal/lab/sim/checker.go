package sim

import (
	"errors"
	"fmt"
	"hash/maphash"

	"paxos/acceptor"
	"paxos/internal/lab/history"
	"paxos/internal/node"
	"paxos/protocol"
	"paxos/storage"
)

// checker checks the safety rules at every step. It trusts no process: it counts the votes that
// acceptors send, applies decided values to a reference list, and knows the commands and their
// answers only from the clients. The checks are in checker*.go; Failure.Check has the name of the
// one that failed.
//
// Its memory grows with the run, which is short. Lookups at every step are by index.
//
// A nil checker checks nothing.
type checker struct {
	w         *world
	log       decisions
	ballots   ballots
	members   voterHistory
	reference referenceList
	history   clientHistory
	trims     trimModel
	notes     notesModel
	founding  protocol.FoundingID // the first that a process took for decided

	machine *machineModel // nil: no caller's machine is tested
}

// The checks.
const (
	checkAgreement  = "agreement"       // one value per instance, chosen by a majority of genuine votes
	checkValidity   = "validity"        // only submitted commands are decided, and only proposed values are voted for
	checkOrder      = "order"           // instances are applied in order, once per life
	checkOnce       = "exactly-once"    // no command is applied twice
	checkFIFO       = "fifo"            // a session's commands are applied in order, without gaps
	checkPromise    = "promise"         // a promise never goes down, not even in a crash
	checkDurability = "durability"      // nothing is reported or deleted before it is durable
	checkBallot     = "ballot"          // a ballot is used once, and gives an instance one value
	checkQuorum     = "quorum"          // a proposer has complete promises of a majority
	checkTrim       = "trim"            // only votes in a durable checkpoint are trimmed
	checkMarks      = "marks"           // what is reported as decided is decided
	checkMembers    = "members"         // rule 13
	checkLinear     = "linearizability" // of the clients' histories
	checkReplicas   = "replicas"        // all lists are equal
	checkBounds     = "bounds"          // memory limits
	checkStopped    = "stopped"         // a process stops with an error only for a reason
	checkLiveness   = "liveness"        // the cluster recovers after all faults have ended
	checkLatency    = "latency"         // it returns to normal in time, under a steady load
	checkRepeat     = "repeat"          // nothing is sent again while it waits in a connection
	checkStaleness  = "staleness"       // a list server never understates how stale it is
	checkHealth     = "health"          // roles go to members that can fill them, a leader that hangs hands over, and a server in a wrong state stops
	checkImages     = "images"          // images are complete, correct, and replaced only by newer ones
	checkDamage     = "damage"          // damage is reported if and only if there is some
	checkRetention  = "retention"       // only values are trimmed that a user or the policy gives up
	checkMachine    = "machine"         // a caller's machine is deterministic, and its snapshots are complete
	checkBlocked    = "blocked"         // its commands do not wait for its views
)

func newChecker(w *world) *checker {
	j := &checker{w: w, ballots: ballots{}, reference: newReferenceList(), machine: newMachineModel(w.options.Machine)}
	j.history = clientHistory{byNonce: map[protocol.Nonce]*submitter{}, checkers: []history.Checker{new(history.Ordered), new(history.Batches)}}
	j.notes.sent = map[string]sentNote{}
	var ids []protocol.NodeID // the first members
	for id := 1; id <= w.plan.acceptors; id++ {
		ids = append(ids, protocol.NodeID(id))
	}
	j.members = voterHistory{configs: []config{{1, votersOf(ids)}}, voters: ids, next: ids[len(ids)-1] + 1}
	return j
}

// storeState is what the checker knows about a process and its store, across all
// lives. Each store of a machine has its own storeState.
type storeState struct {
	host  *host
	store int // number of the host's store, from 0
	life  int

	applied    protocol.Instance // in this life
	checkpoint protocol.Instance // instance of the latest durable checkpoint
	learned    protocol.Instance // latest decision that is durable in the log
	promised   protocol.Ballot   // highest durable ballot; a vote is also a promise
	reported   protocol.Ballot   // highest ballot in a promise or vote that was sent
	round      uint64            // highest durable round
	logged     loggedState       // promised and round may be higher after a start, from a checkpoint
	images     storage.Images    // durable images
	incarnated uint64            // incarnation in this life; 0: no ballot used yet
	asked      uint64            // id of the last Read sent
	floor      protocol.Instance // highest chosen instance when that Read was first sent
	view       leaderView        // only with features.hiccup
	turns      int

	announced []protocol.StoreBinding // in the last heartbeat that it sent

}

// loggedState is what has reached the log. It survives even the loss of the database's
// last transaction, so messages may rely on nothing else.
type loggedState struct {
	promised protocol.Ballot
	round    uint64
	bindings []protocol.StoreBinding
}

// stateOf returns the storeState of the host's current store. It is the same again
// when an old disk is put back.
func (j *checker) stateOf(h *host) *storeState {
	for len(h.states) <= h.store {
		h.states = append(h.states, &storeState{host: h, store: len(h.states)})
	}
	return h.states[h.store]
}

func (s *storeState) String() string {
	name := fmt.Sprintf("%v-%v", s.host.peer.Role, s.host.peer.ID)
	if s.store > 0 {
		name += fmt.Sprintf(" on its store %d", s.store+1)
	}
	return name
}

// fail ends the run.
func (j *checker) fail(check, format string, args ...any) { j.w.fail(check, format, args...) }

// sent checks a message that a process sends, possibly only to itself.
func (j *checker) sent(h *host, send protocol.Send) {
	if j == nil {
		return
	}
	s := j.stateOf(h)
	switch m := send.Msg.(type) {
	case *protocol.Prepare:
		j.owned(s, m.Ballot)
	case *protocol.Promise:
		j.promises(s, m)
	case *protocol.Founding:
		if m.Promised && m.Vote.Decided() == 0 {
			j.reliesOn(s, m.Leader)
		}
	case *protocol.ProgressReport:
		j.reliesOn(s, protocol.Ballot{Round: m.Reached.Round})
	case *protocol.Accept:
		j.proposes(s, m)
	case *protocol.Accepted:
		j.votes(s, m)
	case *protocol.Heartbeat:
		j.marks(s, j.owned(s, m.Ballot), m.Mark)
		j.watermark(s, m.Decided)
		s.announced = m.Pins
	case *protocol.HeartbeatAck:
		j.heartbeatAck(s, m)
	case *protocol.Decided:
		j.decided(s, m)
	case *protocol.Trimmed:
		j.trimmed(s, m)
	case *protocol.Read:
		if s.asked != m.ID {
			s.asked, s.floor = m.ID, j.log.top
		}
	case *protocol.ReadAt:
		j.readAt(m)
	case *protocol.Opened:
		j.opened(s, m)
	case *protocol.Acks:
		j.acks(s, m)
	}
}

// durable checks records that have become durable.
func (j *checker) durable(h *host, records []protocol.Record) {
	if j == nil {
		return
	}
	s := j.stateOf(h)
	for _, rec := range records {
		j.recorded(s, rec)
	}
}

// restored checks what a process found in its store at its start.
func (j *checker) restored(h *host, r storage.Restored) {
	if j == nil {
		return
	}
	s := j.stateOf(h)
	if d := h.damage; d != nil && d.wentBack && !d.opened { // the votes after the older checkpoint must still be there
		s.checkpoint = min(s.checkpoint, r.Applied)
		s.images = storage.Images{}
		s.promised = s.logged.promised
		s.round = s.logged.round
	}
	j.checkRestored(s, r)
	s.logged.round = min(s.logged.round, r.Round)
	if r.Salvaged != nil { // the store has logged this promise itself
		s.logged.promised = r.Promised
	}
	j.checkRestoredDecisions(s, r)
	h.health.brought = j.lengthAt(r.Applied)
	s.life, s.incarnated = h.life, 0
	s.applied, s.checkpoint, s.promised, s.round = r.Applied, r.Applied, r.Promised, r.Round
}

// hashSeed is random, so hashes may be compared but must not affect the run.
var hashSeed = maphash.MakeSeed()

func hashOf(b []byte) uint64 { return maphash.Bytes(hashSeed, b) }

// onFirstStore reports whether s is an acceptor on its first store. Only its votes count (rule 10):
// a machine whose disk was wiped or swapped has forgotten its promises. If a process counts the
// votes of another store, it applies values that no majority has chosen.
func (j *checker) onFirstStore(s *storeState) bool { return s.store == 0 && s.host.voter() }

// stopped checks a process that stopped with an error. The host has already checked that a fault
// explains it (life.go). A process must not be stopped for a mismatched store on the first store of
// its name, whatever other store has used the name since (rule 10).
func (j *checker) stopped(h *host, err error) {
	if j == nil {
		return
	}
	if s := j.stateOf(h); errors.Is(err, acceptor.ErrStoreMismatch) && j.onFirstStore(s) {
		j.fail(checkStopped, "rule 10: %s was stopped for a mismatched store, but runs on its first store: %v", s, err)
	}
}

// checkTurn checks a process after each turn: the length of its list, its promise
// and trim point in memory, and the sizes of its data structures (rule 8).
func (j *checker) checkTurn(h *host) {
	if j == nil {
		return
	}
	s, p := j.stateOf(h), h.process
	j.checkApplied(s, p.Applied(), p.List().Length())
	j.checkFront(s, p)
	j.checkFounding(s, p.Founding())
	if j.w.plan.servers {
		j.checkStale(h, p.Stale())
	}
	if j.w.plan.hiccup {
		j.noteLeader(h)
	}
	if h.voter() {
		j.checkPromised(s, p.Promised(), p.Trim())
	}
	if s.turns++; s.turns%boundsEvery == 0 {
		j.checkSizes(s, p.Sizes())
	}
}

// checkFounding checks that a cluster decides on one founding id.
func (j *checker) checkFounding(s *storeState, id protocol.FoundingID) {
	if id.Differs(j.founding) {
		j.fail(checkAgreement, "%s has the founding id %s, but %s was decided", s, id, j.founding)
	}
	if id != 0 {
		j.founding = id
	}
}

// boundsEvery is the number of turns between two checks of the sizes.
const boundsEvery = 8

func (j *checker) checkApplied(s *storeState, applied protocol.Instance, length uint64) {
	if applied != s.applied {
		j.fail(checkOrder, "%s stands at instance %s, but reported that it applied %s", s, applied, s.applied)
	}
	if want := j.lengthAt(applied); length != want {
		j.fail(checkReplicas, "%s has a list of %d entries at instance %s, and there are %d", s, length, applied, want)
	}
}

func (j *checker) checkPromised(s *storeState, promised protocol.Ballot, trim protocol.Instance) {
	if promised.Less(s.reported) {
		j.fail(checkPromise, "rule 2: %s has promised %s, but reported %s before", s, promised, s.reported)
	}
	if trim > s.checkpoint {
		j.fail(checkTrim, "rule 7: %s has forgotten its votes up to %s, but its checkpoint is at %s", s, trim, s.checkpoint)
	}
}

func (j *checker) checkSizes(s *storeState, sizes []node.Bound) {
	for _, b := range sizes {
		if b.Size > b.Limit {
			j.fail(checkBounds, "rule 8: the %s of %s have grown to %d, over the limit of %d", b.Name, s, b.Size, b.Limit)
		}
	}
}

// lengthAt returns the length of the list after an instance was applied.
func (j *checker) lengthAt(i protocol.Instance) uint64 {
	if i == 0 {
		return 0
	}
	return j.log.at(i).length
}
