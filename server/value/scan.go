package value

import (
	"fmt"
	"unicode/utf8"
)

// Error describes why a text is not a value.
type Error struct {
	At     int // offset in the text, in bytes
	Reason string
}

func (e *Error) Error() string { return fmt.Sprintf("%s at byte %d", e.Reason, e.At) }

// Scan reads the value at the start of text. It returns the value's canonical text and
// the number of bytes read. canonical is a part of text if that is canonical, else a
// new slice. Errors are of type *Error. Scan does not check what follows the value.
func Scan(text []byte) (canonical []byte, n int, err error) {
	if len(text) == 0 {
		return nil, 0, &Error{0, "expected a value, found the end of the text"}
	}
	switch b := text[0]; {
	case b == '"':
		return scanString(text)
	case b == '-' || isDigit(b):
		return scanNumber(text)
	case b == '[' || b == '{':
		return scanNested(text)
	}
	for _, word := range [...]string{"true", "false", "null"} {
		if len(text) >= len(word) && string(text[:len(word)]) == word {
			return text[:len(word)], len(word), nil
		}
	}
	r, _ := utf8.DecodeRune(text)
	return nil, 0, &Error{0, fmt.Sprintf("found %q, expected a JSON value", r)}
}

func isDigit(b byte) bool { return b >= '0' && b <= '9' }

var zero = []byte("0")

func scanNumber(text []byte) ([]byte, int, error) {
	start := 0
	if text[0] == '-' {
		start = 1
	}
	n := skipDigits(text, start)
	switch {
	case n == start:
		return nil, 0, &Error{n, "expected digits after the minus sign"}
	case text[start] == '0' && n > start+1:
		return nil, 0, &Error{start, "numbers must not have leading zeros"}
	case n < len(text) && (text[n] == '.' || text[n] == 'e' || text[n] == 'E'):
		return scanFraction(text, n)
	case start == 1 && text[1] == '0':
		return zero, n, nil
	}
	return text[:n], n, nil
}

func skipDigits(text []byte, at int) int {
	for at < len(text) && isDigit(text[at]) {
		at++
	}
	return at
}

// scanFraction scans the fraction and the exponent of a number, from offset n on. The number stays as it is written.
func scanFraction(text []byte, n int) ([]byte, int, error) {
	if text[n] == '.' {
		digits := n + 1
		if n = skipDigits(text, digits); n == digits {
			return nil, 0, &Error{n, "expected digits after the decimal point"}
		}
	}
	if n < len(text) && (text[n] == 'e' || text[n] == 'E') {
		digits := n + 1
		if digits < len(text) && (text[digits] == '+' || text[digits] == '-') {
			digits++
		}
		if n = skipDigits(text, digits); n == digits {
			return nil, 0, &Error{n, "expected digits in the exponent"}
		}
	}
	return text[:n], n, nil
}

// scanString scans a string, in one pass if it is canonical.
func scanString(text []byte) ([]byte, int, error) {
	for n := 1 + plain(text[1:]); n < len(text); n += plain(text[n:]) {
		switch b := text[n]; {
		case b == '"':
			return text[:n+1], n + 1, nil
		case b == '\\' && n+1 < len(text) && isCanonicalLetter(text[n+1]):
			n += 2
			continue
		case b == '\\':
			return rewriteString(text, n)
		case b < 0x20:
			return nil, 0, &Error{n, fmt.Sprintf("unescaped control character %#02x in a string", b)}
		}
		r, size := utf8.DecodeRune(text[n:])
		if r == utf8.RuneError && size == 1 {
			return nil, 0, &Error{n, "invalid UTF-8 in a string"}
		}
		if r == lineSeparator || r == paragraphSeparator {
			return rewriteString(text, n)
		}
		n += size
	}
	return nil, 0, &Error{len(text), "unterminated string"}
}
