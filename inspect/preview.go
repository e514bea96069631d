package inspect

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"paxos/internal/core/large"
	"paxos/internal/core/notes"
	"paxos/internal/sys/terminal"
	"paxos/list"
	"paxos/protocol"
)

// Limits of the values that are shown to people.
const (
	shownValues  = 3
	previewWidth = 24 // characters of a value that shares its line with others
	lineWidth    = 64 // characters of a value that has its own line
)

// Preview returns the first commands of a value, escaped and shortened, and counts its other contents.
func Preview(v protocol.Value) string {
	var p Values
	p.add(v)
	return p.String()
}

// Values is Preview for the values of several instances. In JSON it is that text.
type Values struct {
	first []string
	total Value
}

func (p *Values) add(v protocol.Value) {
	p.total.add(v)
	for run := range runsOf(v) {
		for e := range list.WithParts(0, run.Block) {
			if len(p.first) == shownValues {
				return
			}
			p.first = append(p.first, shorten(e, previewWidth))
		}
	}
}

// MarshalText returns String.
func (p Values) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

func (p Values) String() string {
	commands := strings.Join(p.first, ", ")
	if more := p.total.Commands - len(p.first); more > 0 {
		commands += fmt.Sprintf(" and %s more", terminal.Number(more))
	}
	return p.total.describe(commands, "; ")
}

// shorten returns at most width printable characters of an entry. JSON delimits itself; all else is quoted.
func shorten(e list.Entry, width int) string {
	switch {
	case notes.Is(e):
		note, command := notes.Describe(e)
		if command == nil {
			return "(" + note + ")"
		}
		return "(" + note + ") " + shorten(list.Entry{Payload: command}, width)
	case e.Part:
		return "(part of a large value)"
	case large.IsReference(e.Payload):
		return "(large value)"
	}
	text := string(e.Payload)
	printable := utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) })
	if !printable || !json.Valid(e.Payload) {
		text = fmt.Sprintf("%.*q", width, text) // with its quotes, a cut text is still too wide
	}
	if utf8.RuneCountInString(text) > width {
		return fmt.Sprintf("%.*s...", width-len("..."), text)
	}
	return text
}
