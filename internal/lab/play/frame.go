package play

import (
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"paxos/internal/lab/sim"
	"paxos/protocol"
)

// Frame is the cluster after one step.
type Frame struct {
	Step      int                       `json:"step"`
	At        int64                     `json:"at"` // simulated time in microseconds, as are Message's
	Server    protocol.NodeID           `json:"server"`
	Kind      string                    `json:"kind"`
	Text      string                    `json:"text"`
	Rule      int                       `json:"rule"`
	Sent      []Message                 `json:"sent,omitempty"`
	Arrived   []int                     `json:"arrived,omitempty"`
	Dropped   []int                     `json:"dropped,omitempty"`
	Servers   []Server                  `json:"servers,omitempty"` // those that changed
	Cuts      [][2]protocol.NodeID      `json:"cuts"`              // links that are cut
	Timers    map[protocol.NodeID]int64 `json:"timers"`            // milliseconds until each follower's election timeout
	Values    []Value                   `json:"values"`
	Violation *Violation                `json:"violation"`
	Focus     focus                     `json:"focus"`
	Note      string                    `json:"note,omitempty"`  // explains a step of a run in which a rule is switched off
	Cause     bool                      `json:"cause,omitempty"` // the step does what that rule forbids
}

// Message is a message between two servers.
type Message struct {
	ID       int             `json:"id"`
	From     protocol.NodeID `json:"from"`
	To       protocol.NodeID `json:"to"`
	Type     string          `json:"type"`
	Ballot   string          `json:"ballot"`
	Instance int64           `json:"instance"`
	Text     string          `json:"text"`
	Value    string          `json:"value,omitempty"`   // that it carries or votes for; of several votes, the first
	Reports  bool            `json:"reports,omitempty"` // it is a promise with a vote, which Text describes
	Fields   string          `json:"fields"`            // a line "name: value" for each; a slice would make Message incomparable
	At       int64           `json:"at"`
	Arrives  int64           `json:"arrives"`
	Lost     bool            `json:"lost"`
}

// Server is the state of a server.
type Server struct {
	ID       protocol.NodeID `json:"id"`
	Name     string          `json:"name"`
	Kind     string          `json:"kind"` // server, proposer, acceptor or learner
	Up       bool            `json:"up"`
	Paused   bool            `json:"paused"`
	Role     string          `json:"role"` // leader, follower, candidate or down; empty for an acceptor or learner that runs
	Ballot   string          `json:"ballot"`
	Promised string          `json:"promised"`
	Durable  int64           `json:"durable"` // last instance with a durable vote
	Written  int64           `json:"written"` // last instance with a vote
	Votes    []Vote          `json:"votes"`
	Decided  []string        `json:"decided"`
	First    int64           `json:"first"` // instance of Decided[0]
	Applied  int64           `json:"applied"`
	Wants    []string        `json:"wants"` // values of its clients that are not decided yet
	Member   bool            `json:"member"`
	Disk     string          `json:"disk"`
}

// Vote is an acceptor's vote.
type Vote struct {
	Instance int64  `json:"instance"`
	Ballot   string `json:"ballot"`
	Value    string `json:"value"`
	Durable  bool   `json:"durable"`

	cast protocol.Ballot
}

// Value is a value that was submitted.
type Value struct {
	Value string `json:"value"`
	State string `json:"state"` // submitted, decided, confirmed or unknown
}

// Violation describes two servers that decided different values.
type Violation struct {
	Text     string            `json:"text"`
	Servers  []protocol.NodeID `json:"servers"`
	Values   []string          `json:"values"` // of these servers
	Instance int64             `json:"instance"`
}

// shown is the number of votes and decided values that a Server lists.
const shown = 10

// lostAfter is how far a lost message is shown to travel.
const lostAfter = 250 * time.Microsecond

// numbers returns ids as in "1, 2 and 3".
func numbers(ids []protocol.NodeID) string {
	var b strings.Builder
	for i, id := range ids {
		switch {
		case i == 0:
		case i == len(ids)-1:
			b.WriteString(" and ")
		default:
			b.WriteString(", ")
		}
		fmt.Fprint(&b, id)
	}
	return b.String()
}

// name returns the name of a server, or of a process with a single role.
func name(id protocol.NodeID) string { return sim.StageName(id) }

// capitalized returns a text as the start of a sentence.
func capitalized(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:]
}
