package history

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"paxos/internal/lab/history/edn"
)

// Type is the type of an entry in a history: the start of an operation, or how it ended.
type Type uint8

const (
	Invoke Type = iota // the operation starts
	OK                 // it was done, and Value is the answer
	Fail               // it was not done, and never will be
	Info               // the outcome is unknown; also used for actions of the nemesis

	// Refused is a Fail because a condition did not hold, which is a normal answer. Jepsen has
	// no such type, so no entry has it: only Op.Kind returns it.
	Refused
)

var typeNames = [...]string{"invoke", "ok", "fail", "info", "refused"}

func (t Type) String() string { return typeNames[t] }

// F is the function of an operation.
type F string

// Functions of the clients' operations.
const (
	Append F = "append"
	Read   F = "read"
	Write  F = "write" // to a register
	CAS    F = "cas"   // compare-and-set of a register
	Txn    F = "txn"   // list-append transaction, in files for Elle
)

// Errors of a failed compare-and-set that reports what it found. Other errors
// give no information.
const (
	FoundNothing   = "there is no such key"
	FoundDifferent = "the value is a different one"
)

// Unmet occurs in the error of any other operation that failed because its condition did not hold.
const Unmet = "the condition does not hold"

// Nemesis is the process number of the nemesis, written as :nemesis. Clients
// have numbers from 0.
const Nemesis = -1

// Op is one entry of a history: the start or the end of an operation.
type Op struct {
	Index   int   // position in the history, from 0
	Type    Type  // start, or how it ended
	F       F     // function
	Process int   // process number, or Nemesis
	Time    int64 // nanoseconds since the start of the run
	Value   any   // nil, an int64, or one of the types below
	Error   string

	// Client is the client's name. It is needed because a client gets a new process
	// number after each info. Empty if each process is a client of its own.
	Client string
	Node   string // node that received the request; empty if unknown

	Batch *Batch // in the start of the append of a batch's first value
}

// ByClient reports whether the operation is a client's, not the nemesis's.
func (o *Op) ByClient() bool { return o.Process >= 0 }

// Kind returns the type of the entry for reports, which distinguish Refused from Fail.
func (o *Op) Kind() Type {
	unmet := o.Error == FoundNothing || o.Error == FoundDifferent || strings.Contains(o.Error, Unmet)
	if o.Type == Fail && unmet {
		return Refused
	}
	return o.Type
}

// Op.Value is nil, an int64, or one of the types below. In histories from other
// tools it can be any value of package edn.

// List is a complete list of integers.
type List []int64

// Appended is the answer to an append.
type Appended struct {
	Value int64
	Index int64  // index of the value, from 0, or Unknown
	State List   // complete list up to Value; nil if not recorded
	Hash  uint64 // hash of the list up to Value (AppendedWhole); 0 if unknown
}

// Unknown is the index of a value whose position is unknown.
const Unknown = -1

// Absent is the value of an empty register: it is written by a deletion and read
// afterwards. It is not nil because Jepsen's tools use nil for unknown values.
const Absent = edn.Keyword("absent")

// Length is the answer to a read of the list's length.
type Length struct {
	Length int64
	Hash   uint64 // hash of the complete list, if it was read (Whole); otherwise 0
}

// Entry is the answer to a read of one entry.
type Entry struct {
	Index  int64 // requested index, from 0
	Found  bool  // whether the entry exists
	Value  int64 // valid if Found
	Length int64 // length of the list
}

// Swap is a compare-and-set of a register.
type Swap struct{ Old, New int64 }

// Whole returns the answer to a read of the complete list, reduced to length and hash.
func Whole(list []int64) Length {
	return Length{Length: int64(len(list)), Hash: HashOf(list)}
}

// AppendedWhole returns the answer to an append that contained the complete
// list, reduced to index and hash. A list that does not end with the value
// violates the interface and is kept completely for package judge.
func AppendedWhole(value int64, list []int64) Appended {
	last := len(list) - 1
	if last < 0 || list[last] != value {
		return Appended{Value: value, Index: Unknown, State: append(List{}, list...)}
	}
	return Appended{Value: value, Index: int64(last), Hash: HashOf(list)}
}

// HashOf returns a hash of a list. 64 bits suffice because histories have no adversary.
func HashOf(list []int64) uint64 {
	hash := uint64(0x9e3779b97f4a7c15)
	for _, v := range list {
		hash = AddToHash(hash, v)
	}
	return hash
}

// AddToHash returns the hash of a list with one more value. It uses the finalizer of
// splitmix64, a bijection, so that different values always give different hashes.
func AddToHash(hash uint64, value int64) uint64 {
	h := hash*0xd6e8feb86659fd93 + uint64(value)
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return h ^ h>>31
}

// hashText formats a hash for a file. It is a string because EDN's integers are signed.
func hashText(hash uint64) string { return fmt.Sprintf("%016x", hash) }

// Pair is the start and the end of a client's operation.
type Pair struct {
	Invoke *Op
	End    *Op // nil if the history has no end of the operation
	Began  int // position of the start in the history, from 0
	Ended  int // position of the end; the length of the history if there is none
}

// Outcome returns how the operation ended, or Info if it has no end.
func (p *Pair) Outcome() Type {
	if p.End == nil {
		return Info
	}
	return p.End.Type
}

// Pairs returns the clients' operations in the order of their starts. The pairs
// point into ops. Pairs returns an error if ops is not a valid history: an end
// without a start, or a process with two operations at a time.
//
// An info of a client without an operation in progress is a remark and is
// omitted, like the entries of the nemesis.
func Pairs(ops []Op) ([]Pair, error) {
	var all []Pair
	doing := make(map[int]int) // process number to index in all
	for i := range ops {
		o := &ops[i]
		at, busy := doing[o.Process]
		switch {
		case !o.ByClient() || o.Type == Info && !busy:
		case o.Type == Invoke && busy:
			return nil, fmt.Errorf("operation %d: process %d begins it and has not ended operation %d", o.Index, o.Process, all[at].Invoke.Index)
		case o.Type == Invoke:
			doing[o.Process] = len(all)
			all = append(all, Pair{Invoke: o, Began: i, Ended: len(ops)})
		case !busy:
			return nil, fmt.Errorf("operation %d: process %d ends (%v) what it has not begun", o.Index, o.Process, o.Type)
		case o.F != all[at].Invoke.F:
			return nil, fmt.Errorf("operation %d: process %d ends a %s, and has begun a %s", o.Index, o.Process, o.F, all[at].Invoke.F)
		default:
			all[at].End, all[at].Ended = o, i
			delete(doing, o.Process)
		}
	}
	return all, nil
}

// Recorder records the history of a run. Its methods are safe for concurrent use.
// The order of the calls is the order of the history, in which times never decrease.
//
// Call Invoke before the request is sent, and OK, Fail or Info after the answer
// was read. Then operations that overlapped also overlap in the history.
type Recorder struct {
	start time.Time

	mu        sync.Mutex
	processes int
	pending   map[int]Op // pending operation of each process
	ops       []Op
	counts    Counts
}

// NewRecorder starts a history. Times are relative to start, which should have a
// monotonic clock reading (time.Now).
func NewRecorder(start time.Time) *Recorder {
	return &Recorder{start: start, pending: make(map[int]Op)}
}

// NewProcess returns an unused process number, from 0.
func (r *Recorder) NewProcess() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.processes++
	return r.processes - 1
}

// Now returns the current time of the history, in nanoseconds.
func (r *Recorder) Now() int64 { return int64(time.Since(r.start)) }

// Invoke records the start of an operation. It panics if the process has a pending one.
func (r *Recorder) Invoke(process int, f F, value any) {
	r.InvokeAt(process, f, value, "", "")
}

// InvokeAt is like Invoke, and also records the client's name and the node (see
// Op), both for the start and the end of the operation.
func (r *Recorder) InvokeAt(process int, f F, value any, client, node string) {
	r.Begin(Op{F: f, Process: process, Value: value, Client: client, Node: node})
}

// Begin is like Invoke, with all fields of the start in o.
func (r *Recorder) Begin(o Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if other, busy := r.pending[o.Process]; busy {
		panic(fmt.Sprintf("history: process %d begins %s %v while it does %s %v", o.Process, o.F, o.Value, other.F, other.Value))
	}
	r.processes = max(r.processes, o.Process+1)
	r.pending[o.Process] = r.add(o)
}

// OK records that a process's operation was done, with the answer.
func (r *Recorder) OK(process int, value any) { r.end(process, OK, value, "") }

// Fail records that a process's operation was not done and never will be.
func (r *Recorder) Fail(process int, reason string) { r.end(process, Fail, nil, reason) }

// Info records that the outcome of a process's operation is unknown. The process
// is retired; its client continues with the returned number.
func (r *Recorder) Info(process int, reason string) (next int) {
	r.end(process, Info, nil, reason)
	return r.NewProcess()
}

// end records the end of an operation. Without an answer, the value of the start is kept.
func (r *Recorder) end(process int, t Type, value any, reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	o, busy := r.pending[process]
	if !busy {
		panic(fmt.Sprintf("history: process %d ends (%v) what it has not begun", process, t))
	}
	delete(r.pending, process)
	if o.Type, o.Error, o.Batch = t, reason, nil; t == OK {
		o.Value = value
	}
	r.add(o)
	r.counts[o.Kind()]++
}

// Counts are numbers of operations that have ended, by Op.Kind.
type Counts [len(typeNames)]int64

// Counts returns the numbers of the clients' operations so far.
func (r *Recorder) Counts() Counts {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts
}

// Nemesis records an action of the nemesis. Call it at the start and at the end of the action.
func (r *Recorder) Nemesis(f F, value any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.add(Op{Type: Info, F: f, Process: Nemesis, Value: value})
}

func (r *Recorder) add(o Op) Op {
	o.Index, o.Time = len(r.ops), r.Now()
	if o.Index > 0 {
		o.Time = max(o.Time, r.ops[o.Index-1].Time)
	}
	r.ops = append(r.ops, o)
	return o
}

// Ops returns a copy of the history so far. The lists in it are shared and must not be modified.
func (r *Recorder) Ops() []Op {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append([]Op(nil), r.ops...)
}
