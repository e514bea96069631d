package edn

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

// An EDN value is nil, a bool, an int64, a float64, a string, or one of these types.
type (
	// Keyword is :name, stored without the colon.
	Keyword string
	// Symbol is a name without a colon.
	Symbol string
	// Number is a number that does not fit an int64 or a float64, in its
	// original notation: 9223372036854775808, 7N, 1.5M, 1/3.
	Number string
	// Char is a character, such as \a.
	Char rune
	// Ints is a non-empty vector that contains only int64 values.
	Ints []int64
	// Vector is any other [...].
	Vector []any
	// List is (...).
	List []any
	// Set is #{...}.
	Set []any
	// Tagged is #tag value.
	Tagged struct {
		Tag   string
		Value any
	}
	// Map is {...}. Keys can have any type and can be duplicates.
	Map struct {
		Pairs []Pair
		At    Position
	}
	// Pair is a key with its value.
	Pair struct{ Key, Value any }
)

// Position is a line and a column in a text, both counted in characters from 1.
type Position struct{ Line, Column int }

func (p Position) String() string { return fmt.Sprintf("line %d, column %d", p.Line, p.Column) }

// Error is a syntax error and its position.
type Error struct {
	At   Position
	Text string
}

func (e *Error) Error() string { return e.At.String() + ": " + e.Text }

// Get returns the value of a key, which can be a keyword or a string.
func (m *Map) Get(name string) (any, bool) {
	for _, p := range m.Pairs {
		if p.Key == Keyword(name) || p.Key == name {
			return p.Value, true
		}
	}
	return nil, false
}

// Append appends a value as one line of text, as Clojure prints it. It panics
// for types that are not EDN values; an int is accepted as well.
func Append(dst []byte, v any) []byte {
	switch v := v.(type) {
	case nil:
		return append(dst, "nil"...)
	case bool:
		return strconv.AppendBool(dst, v)
	case int:
		return strconv.AppendInt(dst, int64(v), 10)
	case int64:
		return strconv.AppendInt(dst, v, 10)
	case float64:
		return appendFloat(dst, v)
	case string:
		return appendString(dst, v)
	case Keyword:
		return append(append(dst, ':'), v...)
	case Symbol:
		return append(dst, v...)
	case Number:
		return append(dst, v...)
	case Char:
		for name, named := range charNames {
			if rune(v) == named {
				return append(append(dst, '\\'), name...)
			}
		}
		return append(append(dst, '\\'), string(rune(v))...)
	case Ints:
		return appendAll(dst, "[", v, " ", ']', func(dst []byte, n int64) []byte { return strconv.AppendInt(dst, n, 10) })
	case Vector:
		return appendAll(dst, "[", v, " ", ']', Append)
	case List:
		return appendAll(dst, "(", v, " ", ')', Append)
	case Set:
		return appendAll(dst, "#{", v, " ", '}', Append)
	case Map:
		return appendAll(dst, "{", v.Pairs, ", ", '}', appendPair)
	case Tagged:
		return Append(append(dst, "#"+v.Tag+" "...), v.Value)
	}
	panic(fmt.Sprintf("edn: %T is not an EDN type", v))
}

// appendAll appends a collection. one appends an element.
func appendAll[T any](dst []byte, open string, all []T, separator string, end byte, one func([]byte, T) []byte) []byte {
	dst = append(dst, open...)
	for i, v := range all {
		if i > 0 {
			dst = append(dst, separator...)
		}
		dst = one(dst, v)
	}
	return append(dst, end)
}

func appendPair(dst []byte, p Pair) []byte {
	dst = append(Append(dst, p.Key), ' ')
	return Append(dst, p.Value)
}

func appendFloat(dst []byte, f float64) []byte {
	switch {
	case math.IsNaN(f):
		return append(dst, "##NaN"...)
	case math.IsInf(f, 0):
		return append(dst, map[bool]string{true: "##Inf", false: "##-Inf"}[f > 0]...)
	}
	text := strconv.FormatFloat(f, 'g', -1, 64)
	if !strings.ContainsAny(text, ".e") {
		text += ".0" // otherwise it would be read as an integer
	}
	return append(dst, text...)
}

// appendString escapes line breaks, too, so that each value stays on one line.
func appendString(dst []byte, s string) []byte {
	dst = append(dst, '"')
	for _, c := range s {
		switch c {
		case '"', '\\':
			dst = append(dst, '\\', byte(c))
		case '\n':
			dst = append(dst, `\n`...)
		case '\r':
			dst = append(dst, `\r`...)
		case '\t':
			dst = append(dst, `\t`...)
		default:
			if c < ' ' || c == 0x7f {
				dst = fmt.Appendf(dst, `\u%04x`, c)
			} else {
				dst = utf8.AppendRune(dst, c)
			}
		}
	}
	return append(dst, '"')
}

// Shorten truncates a text to about most bytes, for messages.
func Shorten(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "") + "..."
}

// String returns a value as text.
func String(v any) string { return string(Append(nil, v)) }
