package demo

import (
	"fmt"
	"io"
	"slices"

	"paxos/internal/sys/terminal"
)

// Event is an event during the demo.
type Event struct {
	Seconds float64 `json:"seconds"` // since the start of the demo
	What    string  `json:"what"`
}

func (e Event) String() string { return fmt.Sprintf("%8.3f s  %s", e.Seconds, e.What) }

// Report is the result of a demo.
type Report struct {
	Dir             string  `json:"dir"`
	Clients         int     `json:"clients"`
	Values          int     `json:"values"` // total of all clients
	Seconds         float64 `json:"seconds"`
	ValuesPerSecond float64 `json:"values_per_second"`
	// FailOverSeconds is the time from the leader's death
	// to the first value learned under its successor.
	FailOverSeconds float64 `json:"fail_over_seconds"`
	// Fsyncs does not include those of processes that were killed, which report none.
	Fsyncs    uint64  `json:"fsyncs"`
	DiskBytes int64   `json:"disk_bytes"`
	Events    []Event `json:"events"`
	Checks    []Check `json:"checks"`
}

// OK reports whether all three checks ran and passed.
func (r *Report) OK() bool {
	return len(r.Checks) == 3 && !slices.ContainsFunc(r.Checks, func(c Check) bool { return !c.OK })
}

// WriteText writes the report in human-readable form.
func (r *Report) WriteText(w io.Writer) error {
	text := ""
	for _, e := range r.Events {
		text += e.String() + "\n"
	}
	text += "\n"
	for _, c := range r.Checks {
		if c.OK {
			text += "OK      " + c.Claim + "\n"
		} else {
			text += "FAILED  " + c.Claim + ": " + c.Detail + "\n"
		}
	}
	text += fmt.Sprintf(`
values     %s in %.2f s: %s/s, with the kills and the fail-over
fail-over  %.2f s from the leader's death to the next value learned
fsyncs     %s, not counting those of the two killed processes before their restart
disk       %.1f MB in %d stores
`, terminal.Number(r.Values), r.Seconds, terminal.Number(int(r.ValuesPerSecond)), r.FailOverSeconds,
		terminal.Number(r.Fsyncs), float64(r.DiskBytes)/1e6, acceptors+proposers+learners)
	_, err := io.WriteString(w, text)
	return err
}
