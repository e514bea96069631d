package recovery

import (
	"bufio"
	"context"
	"fmt"
	"io"
)

// Plan is what a tool found and what it will do. Its texts are for people; in JSON
// the fields have names for programs.
type Plan struct {
	Title string   `json:"title"`
	Found []string `json:"found"`          // what was examined, and what is there
	Steps []string `json:"steps"`          // what Do does, in order
	Lost  []string `json:"lost"`           // what is or may be lost; empty: nothing
	Then  []string `json:"then,omitempty"` // what the user must do afterwards
	Idle  bool     `json:"nothing_to_do"`  // there is nothing to do
	Loud  bool     `json:"dangerous"`      // data may be lost: --yes alone is not consent
	Word  string   `json:"word,omitempty"` // what the user must type to consent

	do func(ctx context.Context, p *Plan, report func(string, ...any)) error
}

// Do carries out the plan. It calls report with progress messages.
func (p *Plan) Do(ctx context.Context, report func(format string, args ...any)) error {
	if p.Idle {
		return nil
	}
	return p.do(ctx, p, report)
}

func (p *Plan) found(format string, args ...any) {
	p.Found = append(p.Found, fmt.Sprintf(format, args...))
}
func (p *Plan) step(format string, args ...any) {
	p.Steps = append(p.Steps, fmt.Sprintf(format, args...))
}
func (p *Plan) lose(format string, args ...any) {
	p.Lost = append(p.Lost, fmt.Sprintf(format, args...))
}
func (p *Plan) then(format string, args ...any) {
	p.Then = append(p.Then, fmt.Sprintf(format, args...))
}

// WriteText writes the plan as text.
func (p *Plan) WriteText(out io.Writer) error {
	w := bufio.NewWriter(out) // returns its first error from Flush
	title, mark := p.Title, "  - "
	if p.Loud {
		title, mark = "!! "+p.Title, "  !! "
	}
	fmt.Fprintln(w, title)
	section(w, "Found:", "  - ", p.Found)
	if p.Idle {
		fmt.Fprintln(w, "Nothing to do.")
		return w.Flush()
	}
	section(w, "Steps:", "", p.Steps)
	lost := p.Lost
	if len(lost) == 0 {
		lost = []string{"nothing"}
	}
	section(w, "Lost:", mark, lost)
	section(w, "Afterwards:", "  - ", p.Then)
	return w.Flush()
}

// section writes lines with a mark in front of each or, without a mark, with numbers.
func section(out io.Writer, title, mark string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintln(out, title)
	}
	for i, l := range lines {
		if mark == "" {
			l = fmt.Sprintf("  %d. %s", i+1, l)
		}
		fmt.Fprintln(out, mark+l)
	}
}
