package health

import "time"

// Condition states whether a member can do its part. The values are part of the status and the metrics.
type Condition string

// The conditions. The first one that applies is the member's.
const (
	Failed         Condition = "failed" // like Stopped, but an error has ended the engine
	Stopped        Condition = "stopped"
	Stuck          Condition = "stuck"
	DiskStalled    Condition = "disk_hangs"
	MachineStalled Condition = "machine_hangs"
	Restoring      Condition = "restoring"
	Busy           Condition = "busy"
	Removed        Condition = "removed"
	Recovering     Condition = "recovering"
	NoSpace        Condition = "no_space"
	CutOff         Condition = "cut_off"
	Slow           Condition = "slow"
	Electing       Condition = "electing"
	Behind         Condition = "behind"
	BadLink        Condition = "bad_link"
	OK             Condition = "ok"
)

var problems = map[Condition]string{
	Failed:         "an error has ended this node; correct the cause that its log names, and start it again",
	Stopped:        "this node has stopped",
	Stuck:          "the event loop is stuck: a disk hangs, or its output is not read; check both, and restart the process",
	DiskStalled:    "the disk hangs; check it (dmesg), and restart or replace the member",
	MachineStalled: "the state machine hangs in a command or a snapshot; look at the program's goroutines",
	Restoring:      "the state machine is still being restored; if that lasts, look at the program's goroutines",
	Busy:           "the event loop does not respond: the disk hangs or is slow, or the process is overloaded",
	Removed:        "this member was removed from the cluster; to use it again, stop it, add it as a new member, and let it join with an empty folder",
	Recovering:     "this member may have lost votes, and is recovering; start the other voters",
	NoSpace:        "the disk is below its reserve, so this member stores no new values; free space on it, or trim the list unless it is that of a state machine",
	CutOff:         "no leader is heard; check the network, and that a majority of the voters runs",
	Slow:           "the disk or the state machine is much slower than those of the majority; check the disk, and the load of the machine",
	Electing:       "no leader is known",
	Behind:         "this member has not caught up with its leader; if that lasts, check its disk and its links",
	BadLink:        "this member has a bad link to its leader; check the network between them",
}

// Problem describes the condition and its remedy. It is empty for "ok", and for a condition that this release does not know.
func (c Condition) Problem() string { return problems[c] }

// NeedsRestart reports whether /healthz fails. A restart gives no space and no peers, and a
// state machine that is slow in one command or snapshot would be so again, on all members.
func NeedsRestart(c Condition) bool { return c == Stuck || c == DiskStalled }

// CatchesUp reports whether a member that lacks decisions is at work to get them. In the
// other conditions, it is new enough, or something else may keep it from them.
func CatchesUp(c Condition) bool { return c == Behind || c == Slow }

// Dependable reports whether the cluster can count on a voter.
func Dependable(c Condition) bool { return c == OK || c == Electing }

const (
	// StuckAfter is how long a turn of the event loop may take, unless it waits for a disk that has not stalled.
	StuckAfter = 10 * time.Second
	// MaxStale is the usual value of Vitals.MaxStale.
	MaxStale = 5 * time.Second
	// maxRoundTrip is the longest round trip that is supported.
	maxRoundTrip = 2 * time.Second
)

// Vitals is what a Condition follows from. A negative duration means never.
type Vitals struct {
	Unanswered time.Duration // for which the event loop has not answered
	// Found is the result of Member.Stall, or an earlier Condition, of which only such a result counts.
	// It is Busy while the event loop waits for a disk that has not stalled, and Stopped or Failed after the end.
	Found      Condition
	Removed    bool
	Recovering bool
	Space      Space

	Leaderless  bool
	LeaderHeard time.Duration // since the last heartbeat
	Stale       time.Duration // bounds the age of the list
	MaxStale    time.Duration // the limit for both, on fast links
	Quorum      time.Duration // the leader's round trip to a majority
	SlowLink    time.Duration // the round trip to the leader, if that link is bad
}

// Condition judges the member. Slowness and lack of space count only if the majority does better.
func (v Vitals) Condition() Condition {
	outOfDate := v.Stale < 0 || v.Stale > v.StaleLimit()
	switch {
	case v.Found == Failed || v.Found == Stopped:
		return v.Found
	case v.Unanswered >= StuckAfter && v.Found != Busy:
		return Stuck
	case v.Found == DiskStalled || v.Found == MachineStalled || v.Found == Restoring:
		return v.Found
	case v.Unanswered > 0:
		return Busy
	case v.Removed:
		return Removed
	case v.Recovering:
		return Recovering
	case v.Space.LeftBehind():
		return NoSpace
	case v.hearsNoLeader() && (v.Leaderless || outOfDate):
		return CutOff
	case v.Found == Slow:
		return Slow
	case v.Leaderless && !outOfDate:
		return Electing
	case outOfDate && v.Space.Low: // it cannot catch up
		return NoSpace
	case outOfDate:
		return Behind
	case v.SlowLink > limpFactor*v.Quorum:
		return BadLink
	}
	return OK
}

// hearsNoLeader differs from Leaderless, which over a slow link is set whenever a heartbeat is late.
func (v Vitals) hearsNoLeader() bool { return v.LeaderHeard < 0 || v.LeaderHeard > v.MaxStale }

// StaleLimit returns the age of the list above which the member is out of date.
func (v Vitals) StaleLimit() time.Duration {
	if v.Unanswered > 0 || v.hearsNoLeader() { // a member that is cut off has long round trips, too
		return v.MaxStale
	}
	// Stale includes two round trips even if nothing is missing: from the leader to a majority,
	// and from this member to the leader. Each can double while TCP waits for acknowledgements.
	return v.MaxStale + 4*min(v.Quorum, maxRoundTrip)
}

// Voters describes the voters of a cluster that has a leader.
type Voters struct {
	Count int
	// Reach has an element for each Dependable voter that could lead: the number of Dependable voters that it reaches, with itself.
	Reach    []int
	Full     bool // appends are refused already
	Changing bool // the old and the new voters each need a majority, and a status does not tell them apart
}

// MayFail returns how many more of the voters can fail, whichever they are, without stopping the cluster.
func (v Voters) MayFail() int {
	if v.Full || v.Changing {
		return 0
	}
	majority := v.Count/2 + 1
	for failures := 1; ; failures++ {
		// One candidate must survive, and still reach a majority.
		candidates := 0
		for _, n := range v.Reach {
			if n-failures >= majority {
				candidates++
			}
		}
		if candidates <= failures {
			return failures - 1
		}
	}
}
