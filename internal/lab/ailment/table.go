package ailment

import (
	"fmt"
	"slices"
	"time"

	"paxos/internal/core/health"
	"paxos/internal/lab/fault"
	"paxos/internal/lab/testbed"
)

// Parts is a set of things that only some members have.
type Parts uint

// The parts that an ailment may need.
const (
	Reserve      Parts = 1 << iota // of at least ReserveBytes
	StateMachine                   // behind Host.Machine
	Connections                    // that it dials in the network of its volume
	Certificates                   // from Host.Certify
)

// ReserveBytes is twice the space that is left on a crowded volume.
const ReserveBytes = 32 << 20

// Ailment is a row of the Table.
type Ailment struct {
	Name    string
	Kind    string // of package fault
	Inflict func(*Host) (cure func())
	Fatal   bool // the member may exit (rule 9), and then shows what a dead one shows

	needs    Parts
	oneWrite bool   // it must also show if a single write waits
	alone    *signs // if one member of three has it; nil: not checked
	onAll    *signs // if all have it; nil: not checked
}

// signs are what an operator must see of a member.
type signs struct {
	condition health.Condition // empty: the member does not answer
	alive     bool             // /healthz passes
	ready     bool             // /readyz passes
	mayFail   int              // in paxos status
	alert     *alert           // nil: none of the table's alerts fires
}

// alert is a rule of docs/operations/alerts.yaml, for one series.
type alert struct {
	name    string
	series  string
	pending time.Duration // the rule's "for"
	holds   func(value float64) bool
}

func isSet(value float64) bool { return value == 1 }

func seriesOf(c health.Condition) string { return fmt.Sprintf("paxos_condition{condition=%q}", c) }

func sick(c health.Condition) *alert {
	return &alert{name: "PaxosMemberSick", series: seriesOf(c), pending: 15 * time.Second, holds: isSet}
}

func hangs(c health.Condition) *alert {
	return &alert{name: "PaxosMemberHangs", series: seriesOf(c), holds: isSet}
}

var (
	diskFull  = &alert{name: "PaxosDiskFull", series: "paxos_disk_full", holds: isSet}
	loopStuck = &alert{name: "PaxosLoopStuck", series: "paxos_loop_unanswered_seconds", holds: func(v float64) bool { return v > 10 }}
	expired   = &alert{name: "PaxosCertificateExpired", series: "paxos_certificate_expiry_timestamp_seconds", holds: func(v float64) bool {
		return v != 0 && time.Until(time.Unix(int64(v), 0)) < time.Hour
	}}

	well        = &signs{condition: health.OK, alive: true, ready: true, mayFail: 1}
	allFull     = &signs{condition: health.OK, alive: true, ready: true, alert: diskFull}
	lockedOut   = &signs{condition: health.OK, alive: true, ready: true, alert: expired} // its peers keep their connections
	noSpace     = &signs{condition: health.NoSpace, alive: true, alert: sick(health.NoSpace)}
	isolated    = &signs{condition: health.CutOff, alive: true, alert: sick(health.CutOff)}
	hungMachine = &signs{condition: health.MachineStalled, alive: true, alert: hangs(health.MachineStalled)}
	hungDisk    = &signs{condition: health.DiskStalled, alert: hangs(health.DiskStalled)}
	stuck       = &signs{condition: health.Stuck, alert: loopStuck}
	down        = &signs{}
)

// dead is the baseline.
var dead = Ailment{Name: "dead", Kind: fault.Crash, Inflict: (*Host).die, alone: down}

var table = []Ailment{
	{Name: "below the reserve", Kind: fault.FullDisk, Inflict: leaveFree(ReserveBytes / 2), needs: Reserve, alone: noSpace, onAll: allFull},
	{Name: "volume full", Kind: fault.FullDisk, Inflict: leaveFree(0), Fatal: true, alone: noSpace},
	{Name: "log reader stalls", Kind: fault.Hang, Inflict: (*Host).stallLog, alone: well, onAll: well},
	{Name: "log sync hangs", Kind: fault.Hang, Inflict: hang(testbed.Syncs), oneWrite: true, alone: hungDisk},
	{Name: "database hangs", Kind: fault.Hang, Inflict: hang(testbed.Transactions), oneWrite: true, alone: hungDisk},
	{Name: "statfs hangs", Kind: fault.Hang, Inflict: hang(testbed.Statistics), needs: Reserve, alone: stuck},
	{Name: "state machine hangs", Kind: fault.Hang, Inflict: (*Host).hangMachine, needs: StateMachine, oneWrite: true, alone: hungMachine},
	{Name: "slow disk", Kind: fault.SlowDisk, Inflict: (*Host).slowDown, onAll: well},
	{Name: "stale DNS", Kind: fault.OneWay, Inflict: misdirect("127.0.0.1:1"), needs: Connections, alone: well},
	{Name: "DNS hangs", Kind: fault.OneWay, Inflict: misdirect(""), needs: Connections, alone: well},
	{Name: "certificate expires", Kind: fault.OneWay, Inflict: (*Host).expire, needs: Certificates, alone: lockedOut},
	{Name: "cut off", Kind: fault.Partition, Inflict: (*Host).cutOff, alone: isolated, onAll: isolated},
}

// Table returns the ailments that a member with these parts can have.
func Table(has Parts) []Ailment {
	return slices.DeleteFunc(slices.Clone(table), func(a Ailment) bool { return !a.appliesTo(has) })
}

func (a Ailment) appliesTo(has Parts) bool { return a.needs&^has == 0 }

// alerts returns those that the table expects anywhere.
func alerts() (all []*alert) {
	for _, a := range table {
		for _, s := range []*signs{a.alone, a.onAll} {
			if s != nil && s.alert != nil && !slices.Contains(all, s.alert) {
				all = append(all, s.alert)
			}
		}
	}
	return all
}
