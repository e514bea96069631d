package value

import "fmt"

// MaxDepth is how deep arrays and objects may be nested in a value.
const MaxDepth = 100

// nested scans an array or an object. It copies nothing for as long as the text is canonical.
type nested struct {
	text []byte
	at   int
	out  []byte // the canonical form of text[:kept]
	kept int    // the text from here to at is canonical
}

func scanNested(text []byte) ([]byte, int, error) {
	s := nested{text: text}
	if err := s.value(0); err != nil {
		return nil, 0, err
	}
	if s.kept == 0 {
		return text[:s.at], s.at, nil
	}
	return append(s.out, text[s.kept:s.at]...), s.at, nil
}

// replace passes the next n bytes, which have another canonical form.
func (s *nested) replace(n int, canonical []byte) {
	s.out = append(append(s.out, s.text[s.kept:s.at]...), canonical...)
	s.at += n
	s.kept = s.at
}

// next skips white space, and returns the next byte, or 0 at the end.
func (s *nested) next() byte {
	for s.at < len(s.text) {
		if b := s.text[s.at]; b > ' ' || !isSpace(b) {
			return b
		}
		s.replace(1, nil)
	}
	return 0
}

// take passes b and returns true if it is next.
func (s *nested) take(b byte) bool {
	if s.next() != b {
		return false
	}
	s.at++
	return true
}

// value scans a value that lies within depth arrays and objects.
func (s *nested) value(depth int) error {
	switch first := s.next(); {
	case first != '[' && first != '{':
		return s.scalar()
	case depth == MaxDepth:
		return &Error{s.at, fmt.Sprintf("arrays and objects are nested more than %d deep", MaxDepth)}
	case first == '[':
		return s.elements(']', depth+1)
	}
	return s.elements('}', depth+1)
}

func (s *nested) scalar() error {
	canonical, n, err := Scan(s.text[s.at:])
	switch {
	case err != nil:
		err.(*Error).At += s.at
		return err
	case &canonical[0] == &s.text[s.at]:
		s.at += n
	default:
		s.replace(n, canonical)
	}
	return nil
}

// name scans the name of a field and its colon.
func (s *nested) name() error {
	if s.next() != '"' {
		return &Error{s.at, "expected a field name"}
	}
	if err := s.scalar(); err != nil {
		return err
	}
	if !s.take(':') {
		return &Error{s.at, "expected a colon"}
	}
	return nil
}

// elements scans from an opening bracket to its end.
func (s *nested) elements(end byte, depth int) error {
	s.at++
	if s.take(end) {
		return nil
	}
	for {
		if end == '}' {
			if err := s.name(); err != nil {
				return err
			}
		}
		if err := s.value(depth); err != nil {
			return err
		}
		switch s.next() {
		case ',':
			s.at++
		case end:
			s.at++
			return nil
		default:
			return &Error{s.at, fmt.Sprintf("expected a comma or %q", rune(end))}
		}
	}
}
