package sim

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"paxos/internal/lab/fault"
)

// Options configure a run. The zero value is the run of seed 0, with all parameters drawn from it.
type Options struct {
	// Seed determines the cluster, the load, the network and the faults.
	Seed uint64
	// Steps is the number of events with faults; 0 means DefaultSteps. Then all faults
	// end, and the cluster must recover within a limited number of events. It does not
	// apply to runs with the features of ShapeHiccup or ShapeLimp, which end by the clock.
	Steps int
	// Shape is one of Shapes; if empty, the seed picks any valid combination of features.
	Shape string
	// Faults are the allowed kinds of fault; nil means all FaultKinds.
	Faults []string
	// Without lists scheduled faults to leave out, by Fault.Number. The others do not
	// change, because each has its own random source.
	Without []int
	// Trace, if not nil, receives one line per event.
	Trace io.Writer
	// Machine, if not nil, replaces the simulator's own state machine.
	Machine *Machine
}

// DefaultSteps is the default of Options.Steps.
const DefaultSteps = 20_000

// The shapes are presets of a cluster's features.
const (
	ShapeRoles   = "roles"   // separate roles over multicast
	ShapeServers = "servers" // list servers over streams
	ShapeImages  = "images"  // list servers that run as engine nodes, with a state machine that writes images
	// ShapeWatched is ShapeImages with servers that compare their states and have priorities as leaders.
	ShapeWatched = "watched"
	// ShapeKinds is ShapeServers with a witness and learners, watched in the same way.
	ShapeKinds = "kinds"
	// ShapeHosts is ShapeServers with servers that sleep while they are idle, as on an engine.Host, share
	// a journal with further groups, and are watched in the same way.
	ShapeHosts = "hosts"
	// ShapeValues is ShapeServers with large values, watched in the same way.
	ShapeValues = "values"
	// ShapeUnhealthy is ShapeWatched with at least three servers, and without changing
	// members and lost stores. So a server that hangs or has a wrong state must usually react.
	ShapeUnhealthy = "unhealthy"
	// ShapeStorage is ShapeWatched with logs so short that values move to the database, and with power
	// failures that aim at the durable steps of checkpoints, moves and images.
	ShapeStorage = "storage"
	// ShapeTrims is ShapeRoles, ShapeServers, ShapeValues or ShapeKinds, with a
	// list that is trimmed on request and by changing policies.
	ShapeTrims = "trims"
	// ShapeHiccup is ShapeRoles or ShapeServers with a steady load, narrow links,
	// and one passing fault, after which the latency must return to normal.
	ShapeHiccup = "hiccup"
	// ShapeLimp has a steady load, under which the leader or all that can lead stay slow.
	ShapeLimp = "limp"
)

// Shapes returns the shapes of a cluster.
func Shapes() []string {
	return []string{ShapeRoles, ShapeServers, ShapeImages, ShapeWatched, ShapeKinds, ShapeHosts, ShapeValues, ShapeUnhealthy, ShapeStorage, ShapeTrims, ShapeHiccup, ShapeLimp}
}

// FaultKinds returns the kinds of fault, as Options.Faults names them.
func FaultKinds() []string { return slices.Clone(fault.All[:]) }

// Check returns an error if the options are invalid.
func (o *Options) Check() error {
	if o.Steps < 0 {
		return fmt.Errorf("%d steps", o.Steps)
	}
	if o.Shape != "" && !slices.Contains(Shapes(), o.Shape) {
		return fmt.Errorf("shape %q: want one of %q", o.Shape, Shapes())
	}
	for _, kind := range o.Faults {
		if !slices.Contains(fault.All[:], kind) {
			return fmt.Errorf("fault %q: want one of %v", kind, fault.All)
		}
	}
	return nil
}

// allows reports whether a kind of fault is enabled.
func (o *Options) allows(kind string) bool { return o.Faults == nil || slices.Contains(o.Faults, kind) }

// steps returns Steps or its default.
func (o *Options) steps() int { return cmp.Or(o.Steps, DefaultSteps) }

// Fault is an entry of a run's schedule.
type Fault struct {
	Number int // in the schedule, from 0
	Kind   string
	Target string // the affected host
	What   string // what happens
	At     time.Duration
	Until  time.Duration // 0: it has no duration
	Left   bool          // left out, by Options.Without
}

// Args returns the arguments of `paxos sim` for o.
func (o Options) Args() []string {
	args := []string{"--seed", fmt.Sprint(o.Seed)}
	if o.Steps != 0 {
		args = append(args, "--steps", fmt.Sprint(o.Steps))
	}
	if o.Shape != "" {
		args = append(args, "--shape", o.Shape)
	}
	if o.Faults != nil {
		args = append(args, "--faults", cmp.Or(strings.Join(o.Faults, ","), NoFaults))
	}
	if len(o.Without) > 0 {
		args = append(args, "--without", FormatRanges(o.Without))
	}
	return args
}

// NoFaults represents an empty list of faults on the command line.
const NoFaults = "none"

// Command returns the command that repeats the run.
func (o Options) Command() string {
	return "go run ./cmd/paxos sim " + strings.Join(o.Args(), " ")
}

// FormatRanges formats numbers in ascending order, with consecutive ones as FIRST-LAST.
func FormatRanges(numbers []int) string {
	sorted := slices.Compact(slices.Sorted(slices.Values(numbers)))
	var parts []string
	for len(sorted) > 0 {
		n := 1
		for n < len(sorted) && sorted[n] == sorted[0]+n {
			n++
		}
		part := strconv.Itoa(sorted[0])
		if n > 1 {
			part += "-" + strconv.Itoa(sorted[n-1])
		}
		parts, sorted = append(parts, part), sorted[n:]
	}
	return strings.Join(parts, ",")
}

// maxRange is the exclusive upper limit of the numbers that ParseRanges accepts.
const maxRange = 1 << 20

// ParseRanges parses the format of FormatRanges.
func ParseRanges(text string) (numbers []int, err error) {
	for part := range strings.SplitSeq(text, ",") {
		a, b, isRange := strings.Cut(part, "-")
		first, err := strconv.Atoi(a)
		last := first
		if err == nil && isRange {
			last, err = strconv.Atoi(b)
		}
		if err != nil || first < 0 || last < first || last >= maxRange {
			return nil, fmt.Errorf("%q: want numbers and ranges, like 1,4-7", part)
		}
		for n := first; n <= last; n++ {
			numbers = append(numbers, n)
		}
	}
	return numbers, nil
}

// Result describes a run and its outcome.
type Result struct {
	Seed      uint64
	Shape     string   // for a combination of features: ShapeRoles, ShapeServers or ShapeImages
	Features  []string // beyond those of these three shapes, as in features.go
	Acceptors int
	Clients   int
	Steps     int // events with faults
	Events    int // in all
	Simulated time.Duration
	// Hash covers the logical content of all events. Equal options give equal hashes,
	// on every machine.
	Hash   uint64
	Faults []Fault // the schedule
	// Counts are the numbers of occurrences, by name.
	Counts  map[string]int
	Failure *Failure // nil: all checks passed
	// Applied lists the applied commands of Options.Machine, in order.
	Applied []Applied
}

// Failure is the first check that failed.
type Failure struct {
	Check   string // its name
	Message string
	Event   int // number of the event that revealed it
	At      time.Duration
}

func (f *Failure) Error() string {
	return fmt.Sprintf("%s: %s (event %d, at %v)", f.Check, f.Message, f.Event, f.At)
}
