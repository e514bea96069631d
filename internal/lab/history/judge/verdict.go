package judge

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"paxos/internal/lab/history"
	"paxos/internal/lab/history/edn"
	"paxos/internal/sys/terminal"
)

// Validity corresponds to Jepsen's :valid?.
type Validity uint8

const (
	Unknown Validity = iota // check inconclusive
	Valid
	Invalid
)

func (v Validity) String() string { return [...]string{"unknown", "true", "false"}[v] }

// MarshalJSON returns true, false or "unknown".
func (v Validity) MarshalJSON() ([]byte, error) {
	if v == Unknown {
		return []byte(`"unknown"`), nil
	}
	return []byte(v.String()), nil
}

// UnmarshalJSON accepts what MarshalJSON returns.
func (v *Validity) UnmarshalJSON(text []byte) error {
	for _, one := range []Validity{Unknown, Valid, Invalid} {
		if strings.Trim(string(text), `"`) == one.String() {
			*v = one
			return nil
		}
	}
	return fmt.Errorf(`%s is not a verdict; want true, false or "unknown"`, text)
}

// and returns the worse of two validities.
func (v Validity) and(other Validity) Validity {
	if v == Invalid || other == Invalid {
		return Invalid
	}
	return min(v, other)
}

// Verdict is the result of checking a history.
type Verdict struct {
	Valid       Validity `json:"valid"`
	Model       string   `json:"model"` // append, register or roles
	Checks      []Result `json:"checks"`
	Counts      Counts   `json:"counts"`
	Explanation string   `json:"explanation,omitempty"` // of the first check that failed
	Witness     Witness  `json:"witness,omitempty"`
	Seconds     float64  `json:"seconds"` // duration of the check

	faults bool // the history has actions of the nemesis
	view   func(io.Writer) error
}

// Result is the outcome of one check.
type Result struct {
	Name   string   `json:"name"`
	Valid  Validity `json:"valid"`
	Detail string   `json:"detail,omitempty"`
}

// Outcome returns the result as a word for people.
func (r *Result) Outcome() string {
	return map[Validity]string{Valid: "ok", Invalid: "FAILED", Unknown: "unknown"}[r.Valid]
}

// Counts are the numbers of the clients' operations, by outcome.
type Counts struct {
	Operations int            `json:"operations"`
	OK         int            `json:"ok"`
	Fail       int            `json:"fail"`
	Refused    int            `json:"refused"` // the part of Fail whose condition did not hold
	Info       int            `json:"info"`
	ByF        map[string]int `json:"by_f"`
}

// Add adds the result of another check, which passed if err is nil.
func (v *Verdict) Add(name string, err error) {
	r := Result{Name: name, Valid: Valid}
	if err != nil {
		r.Valid, r.Detail = Invalid, err.Error()
	}
	v.add(r)
}

// add merges results with the same name, because each key of a history has one.
func (v *Verdict) add(r Result) {
	if r.Valid != Valid && (v.Explanation == "" || r.Valid == Invalid && v.Valid != Invalid) {
		v.Explanation = r.Detail
	}
	same := slices.IndexFunc(v.Checks, func(c Result) bool { return c.Name == r.Name })
	if same < 0 {
		v.Checks = append(v.Checks, r)
	} else if c := &v.Checks[same]; c.Valid.and(r.Valid) != c.Valid {
		*c = r
	}
	v.Valid = Valid
	for _, c := range v.Checks {
		v.Valid = v.Valid.and(c.Valid)
	}
}

// WriteHTML draws the history with porcupine: all of a short one, the part with the witness if
// it is not linearizable, else the end.
func (v *Verdict) WriteHTML(w io.Writer) error {
	if v.view == nil {
		_, err := io.WriteString(w, "<!doctype html><title>porcupine</title><p>There is nothing to draw.\n")
		return err
	}
	return v.view(w)
}

// WriteText writes the verdict as text.
func (v *Verdict) WriteText(w io.Writer) error {
	var b strings.Builder
	headline := map[Validity]string{Valid: "All checks passed.", Invalid: "A check failed.", Unknown: "Some checks were inconclusive."}[v.Valid]
	fmt.Fprintf(&b, "%s %s.\n", headline, v.Counts)
	for _, c := range v.Checks {
		fmt.Fprintf(&b, "  %-14s %s\n", c.Name, c.Outcome())
	}
	if v.Valid == Valid {
		b.WriteString(v.Counts.Legend(v.faults))
	}
	if v.Explanation != "" {
		fmt.Fprintf(&b, "\n%s\n", v.Explanation)
	}
	if len(v.Witness) > 0 {
		fmt.Fprintf(&b, "\n%s", v.Witness.Table())
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func (c Counts) String() string {
	return fmt.Sprintf("%d %s: %d ok, %d refused, %d failed, %d unknown", c.Operations, terminal.Noun(c.Operations, "operation", "operations"), c.OK, c.Refused, c.Fail-c.Refused, c.Info)
}

// Legend returns lines that explain the outcomes other than ok, if any occurred. faults is
// whether faults were injected.
func (c Counts) Legend(faults bool) string {
	var text string
	if c.Refused > 0 {
		text = "Refused operations had a condition that did not hold, which is a normal answer.\n"
	}
	if c.Fail == c.Refused && c.Info == 0 {
		return text
	}
	text += "Failed operations had no effect; unknown ones got no definite answer."
	if faults {
		text += " Both are expected under faults."
	}
	return text + "\n"
}

func count(pairs []history.Pair) Counts {
	c := Counts{Operations: len(pairs), ByF: map[string]int{}}
	for i := range pairs {
		c.ByF[string(pairs[i].Invoke.F)]++
		switch pairs[i].Outcome() {
		case history.OK:
			c.OK++
		case history.Fail:
			c.Fail++
			if pairs[i].End.Kind() == history.Refused {
				c.Refused++
			}
		default:
			c.Info++
		}
	}
	return c
}

// Witness is a part of a history that is not linearizable, whatever else happened. In
// JSON it is a list of lines in EDN.
type Witness []history.Op

// MarshalJSON returns a list of lines in EDN.
func (w Witness) MarshalJSON() ([]byte, error) {
	lines := make([]string, len(w))
	for i := range w {
		lines[i] = string(history.AppendOp(nil, &w[i]))
	}
	return json.Marshal(lines)
}

// UnmarshalJSON accepts what MarshalJSON returns.
func (w *Witness) UnmarshalJSON(text []byte) error {
	var lines []string
	if err := json.Unmarshal(text, &lines); err != nil {
		return err
	}
	ops, err := history.ReadEDN(strings.NewReader(strings.Join(lines, "\n")))
	*w = ops
	return err
}

// Table returns the witness as a table with one operation per row.
func (w Witness) Table() string {
	pairs, err := history.Pairs(w)
	if err != nil {
		panic("judge: a witness is not a history: " + err.Error())
	}
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprint(t, "INDEX\tPROCESS\tNODE\tFROM\tTO\tOPERATION\tANSWER\n")
	for i := range pairs {
		p := &pairs[i]
		who := fmt.Sprint(p.Invoke.Process)
		if p.Invoke.Client != "" {
			who += " (" + p.Invoke.Client + ")"
		}
		fmt.Fprintf(t, "%d\t%s\t%s\t%s\t%s\t%s\t%s\n", p.Invoke.Index, who, cmp.Or(p.Invoke.Node, "-"), seconds(p.Invoke.Time), endOf(p), Question(p), Answer(p))
	}
	_ = t.Flush() // a strings.Builder never fails
	return b.String()
}

func seconds(nanoseconds int64) string { return fmt.Sprintf("%.6f s", float64(nanoseconds)/1e9) }

func endOf(p *history.Pair) string {
	if p.Outcome() == history.Info {
		return "-"
	}
	return seconds(p.End.Time)
}

// Question describes briefly what an operation does.
func Question(p *history.Pair) string {
	if p.Invoke.Value == nil {
		return string(p.Invoke.F)
	}
	return fmt.Sprintf("%s %s", p.Invoke.F, Brief(p.Invoke.Value))
}

// Answer describes briefly how an operation ended.
func Answer(p *history.Pair) string {
	switch p.Outcome() {
	case history.Fail:
		return "failed " + shorten(p.End.Error)
	case history.Info:
		if p.End != nil && p.End.Error != "" {
			return "unknown: " + shorten(p.End.Error)
		}
		return "unknown"
	}
	return Brief(p.End.Value)
}

// Brief describes a value briefly.
func Brief(v any) string {
	switch v := v.(type) {
	case history.List:
		return briefList(v)
	case history.Appended:
		switch {
		case v.State != nil:
			return briefList(v.State)
		case v.Index != history.Unknown:
			return fmt.Sprintf("index %d", v.Index)
		}
		return "done"
	case history.Length:
		return fmt.Sprintf("length %d", v.Length)
	case history.Entry:
		if !v.Found {
			return fmt.Sprintf("no entry %d, length %d", v.Index, v.Length)
		}
		return fmt.Sprintf("entry %d is %d, length %d", v.Index, v.Value, v.Length)
	case history.Swap:
		return fmt.Sprintf("%d to %d", v.Old, v.New)
	case history.F:
		return string(v)
	}
	return shorten(edn.String(v))
}

// briefList returns both ends of a list, and its length.
func briefList(list []int64) string {
	const ends = 4
	if len(list) <= 2*ends {
		return strings.ReplaceAll(fmt.Sprint(list), "[]", "[] (empty)")
	}
	first, last := fmt.Sprint(list[:ends]), fmt.Sprint(list[len(list)-ends:])
	return fmt.Sprintf("%s ... %s (%d entries)", strings.TrimSuffix(first, "]"), strings.TrimPrefix(last, "["), len(list))
}

// shorten truncates a text so that it fits into a table.
func shorten(text string) string { return edn.Shorten(strings.Join(strings.Fields(text), " "), 60) }
