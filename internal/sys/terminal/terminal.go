package terminal

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"time"
)

// Is reports whether w is a terminal.
func Is(w io.Writer) bool {
	if wrapper, ok := w.(interface{ Unwrap() io.Writer }); ok {
		w = wrapper.Unwrap()
	}
	f, ok := w.(*os.File)
	return ok && isTerminal(f)
}

// Status is a line that is overwritten in place. A nil Status prints nothing.
type Status struct {
	out     io.Writer
	shown   bool
	updated time.Time
}

// NewStatus returns a Status on w, or nil if w is not a terminal.
func NewStatus(w io.Writer) *Status {
	if !Is(w) {
		return nil
	}
	return &Status{out: w}
}

const eraseLine = "\r\x1b[K"

// Show replaces the line.
func (s *Status) Show(format string, args ...any) {
	if s == nil {
		return
	}
	s.shown = true
	fmt.Fprintf(s.out, eraseLine+format, args...)
}

// Update is Show for what changes all the time: it shows one of its calls every tenth of a second.
func (s *Status) Update(format string, args ...any) {
	if s != nil && time.Since(s.updated) > 100*time.Millisecond {
		s.updated = time.Now()
		s.Show(format, args...)
	}
}

// Clear removes the line, so that something else can be printed there.
func (s *Status) Clear() {
	if s == nil || !s.shown {
		return
	}
	s.shown = false
	fmt.Fprint(s.out, eraseLine)
}

// Number formats n with commas between groups of three digits.
func Number[T ~int | ~int64 | ~uint64](n T) string {
	if n < 0 {
		return "-" + Number(uint64(-n))
	}
	digits := strconv.FormatUint(uint64(n), 10)
	out := make([]byte, 0, len(digits)+len(digits)/3)
	for i := range len(digits) {
		if i > 0 && (len(digits)-i)%3 == 0 {
			out = append(out, ',')
		}
		out = append(out, digits[i])
	}
	return string(out)
}

// Count formats a number of things: "1 entry", "2,000 entries".
func Count[T ~int | ~int64 | ~uint64](n T, one, many string) string {
	return Number(n) + " " + Noun(n, one, many)
}

// Noun returns the word that follows the number n. Use it instead of Count in a line whose other numbers have no commas.
func Noun[T ~int | ~int64 | ~uint64](n T, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}
