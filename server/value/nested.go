package value

import "fmt"

// MaxDepth is how deep arrays and objects may be nested in a value.
const MaxDepth = 100

// nested scans an array or an object, and writes its canonical text.
type nested struct {
	text []byte
	at   int
	out  []byte
}

func scanNested(text []byte) ([]byte, int, error) {
	s := nested{text: text}
	if err := s.value(0); err != nil {
		return nil, 0, err
	}
	return s.out, s.at, nil
}

// next skips white space, and returns the next byte, or 0 at the end.
func (s *nested) next() byte {
	for ; s.at < len(s.text); s.at++ {
		if !isSpace(s.text[s.at]) {
			return s.text[s.at]
		}
	}
	return 0
}

// take copies b and returns true if it is next.
func (s *nested) take(b byte) bool {
	if s.next() != b {
		return false
	}
	s.out, s.at = append(s.out, b), s.at+1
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
		return s.elements('[', ']', func() error { return s.value(depth + 1) })
	}
	return s.elements('{', '}', func() error { return s.field(depth + 1) })
}

func (s *nested) scalar() error {
	canonical, n, err := Scan(s.text[s.at:])
	if err != nil {
		err.(*Error).At += s.at
		return err
	}
	s.out, s.at = append(s.out, canonical...), s.at+n
	return nil
}

func (s *nested) field(depth int) error {
	if s.next() != '"' {
		return &Error{s.at, "expected a field name"}
	}
	if err := s.scalar(); err != nil {
		return err
	}
	if !s.take(':') {
		return &Error{s.at, "expected a colon"}
	}
	return s.value(depth)
}

// elements scans what lies between two brackets.
func (s *nested) elements(open, end byte, element func() error) error {
	s.take(open)
	for first := true; !s.take(end); first = false {
		if !first && !s.take(',') {
			return &Error{s.at, fmt.Sprintf("expected a comma or %q", rune(end))}
		}
		if err := element(); err != nil {
			return err
		}
	}
	return nil
}
