package jsonscan

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"

	"paxos/server/value"
)

// Scanner reads a JSON text from front to back. After the first error it
// reads nothing more, and its methods return zero values.
type Scanner struct {
	In  []byte
	At  int   // offset of the next byte of In
	Err error // a *value.Error, or what was passed to Stop
}

// Stop records err, unless there was an error before, and skips the rest of the text.
func (s *Scanner) Stop(err error) {
	s.Err, s.At = cmp.Or(s.Err, err), len(s.In)
}

// Fail is Stop with an error at an offset in the text.
func (s *Scanner) Fail(at int, format string, args ...any) {
	s.Stop(&value.Error{At: at, Reason: fmt.Sprintf(format, args...)})
}

// Peek skips white space and returns the next byte, 0 at the end.
func (s *Scanner) Peek() byte {
	for ; s.At < len(s.In); s.At++ {
		if b := s.In[s.At]; b != ' ' && b != '\n' && b != '\r' && b != '\t' {
			return b
		}
	}
	return 0
}

// take skips b and returns true if b is the next byte after white space.
func (s *Scanner) take(b byte) bool {
	if s.Peek() != b {
		return false
	}
	s.At++
	return true
}

// expect skips b, which must be the next byte after white space. what describes it.
func (s *Scanner) expect(b byte, what string) {
	if !s.take(b) {
		s.Fail(s.At, "expected %s", what)
	}
}

// Object reads an object. It calls field with the quoted name of each field
// and the offset of that name. field must read the field's value.
func (s *Scanner) Object(field func(name []byte, at int)) {
	s.expect('{', "a JSON object")
	for first := true; s.Err == nil && !s.take('}'); first = false {
		if !first {
			s.expect(',', "a comma or the end of the object")
		}
		if s.Peek() != '"' {
			s.Fail(s.At, "expected a field name")
		}
		at := s.At
		name := s.Value()
		if !s.take(':') {
			s.Fail(s.At, "expected a colon after %.80s", name)
			return
		}
		field(name, at)
	}
}

// Array reads an array. It calls element for each element, which must read it.
func (s *Scanner) Array(element func()) {
	s.expect('[', "an array")
	for first := true; s.Err == nil && !s.take(']'); first = false {
		if !first {
			s.expect(',', "a comma or the end of the array")
		}
		element()
	}
}

// Value reads a value of any kind and returns its canonical
// text, which is a part of In if it is canonical there.
func (s *Scanner) Value() []byte {
	s.Peek()
	text, n, err := value.Scan(s.In[s.At:])
	if err != nil {
		e := err.(*value.Error)
		s.Fail(s.At+e.At, "%s", e.Reason)
	}
	s.At += n
	return text
}

// Skip passes a value without a copy. The text must be well-formed JSON, but the value may be one that Value refuses.
func (s *Scanner) Skip() {
	s.Peek()
	depth := 0
	inString := false
	for ; s.At < len(s.In); s.At++ {
		switch b := s.In[s.At]; {
		case inString && b == '\\':
			s.At++
		case b == '"':
			inString = !inString
		case inString:
		case depth == 0 && strings.IndexByte(",]} \n\r\t", b) >= 0:
			return
		case b == '[', b == '{':
			depth++
		case b == ']', b == '}':
			depth--
		}
	}
}

// Integer reads an integer of any size.
func (s *Scanner) Integer() []byte {
	if b := s.Peek(); b != '-' && (b < '0' || b > '9') {
		s.Fail(s.At, "expected an integer")
	}
	at := s.At
	text := s.Value()
	if i := bytes.IndexAny(text, ".eE"); i >= 0 {
		s.Fail(at+i, "fractions and exponents are not allowed")
	}
	return text
}

// Bool reads true or false.
func (s *Scanner) Bool() bool {
	first := s.Peek()
	if first != 't' && first != 'f' {
		s.Fail(s.At, "expected true or false")
	}
	s.Value()
	return first == 't'
}

// Uint reads an integer from least to most.
func (s *Scanner) Uint(least, most uint64) uint64 {
	s.Peek()
	at := s.At
	n, size := shortUint(s.In[at:])
	var err error
	if s.At += size; size == 0 {
		n, err = strconv.ParseUint(string(s.Integer()), 10, 64)
	}
	switch {
	case err == nil && least <= n && n <= most:
		return n
	case most == math.MaxUint64:
		s.Fail(at, "expected a 64-bit integer of at least %d", least)
	default:
		s.Fail(at, "expected an integer from %d to %d", least, most)
	}
	return 0
}

// shortUint returns the value and size of a positive integer of up to 19 digits at the start of b,
// if a comma follows it; otherwise size is 0. It halves the time for the indexes of a batch.
func shortUint(b []byte) (n uint64, size int) {
	for i, c := range b[:min(len(b), 20)] {
		switch {
		case c >= '0' && c <= '9':
			n = 10*n + uint64(c-'0')
		case c == ',' && b[0] != '0':
			return n, i
		default:
			return 0, 0
		}
	}
	return 0, 0
}

// Text reads a string and returns its characters.
func (s *Scanner) Text() (text string) {
	if s.Peek() != '"' {
		s.Fail(s.At, "expected a string")
	}
	_ = json.Unmarshal(s.Value(), &text) // fails only if Value has failed
	return text
}

// Raw reads a value of any kind and returns its bytes. It does not validate strings, numbers and literals.
func (s *Scanner) Raw() []byte {
	first := s.Peek()
	rest, n := s.In[s.At:], 0
	switch first {
	case '"':
		n = stringEnd(rest)
	case '{', '[':
		if d := json.NewDecoder(bytes.NewReader(rest)); d.Decode(new(json.RawMessage)) == nil {
			n = int(d.InputOffset())
		}
	default:
		for n < len(rest) && rest[n] > ' ' && rest[n] != ',' && rest[n] != ']' && rest[n] != '}' {
			n++
		}
	}
	if n == 0 {
		s.Fail(s.At, "expected a value")
	}
	s.At += n
	return rest[:n]
}

// stringEnd returns the length of the string at the start of b, 0 if it is not terminated.
func stringEnd(b []byte) int {
	for i := 1; i < len(b); i++ {
		switch b[i] {
		case '"':
			return i + 1
		case '\\':
			i++
		}
	}
	return 0
}
