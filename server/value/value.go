package value

import (
	"fmt"
	"math/big"
	"strconv"
)

// Value is an entry of the list: any JSON value. Parse makes one of any kind, and String returns its JSON text.
// The zero Value is the integer 0. Values can be compared with ==.
type Value struct {
	text string // canonical JSON, but "" for 0
}

func fromCanonical(text string) Value {
	if text == "0" {
		text = ""
	}
	return Value{text}
}

// Int returns the integer n.
func Int(n int64) Value { return fromCanonical(strconv.FormatInt(n, 10)) }

// BigInt returns the integer n, which it copies, or 0 if n is nil.
func BigInt(n *big.Int) Value {
	if n == nil {
		return Value{}
	}
	return fromCanonical(n.String())
}

// String returns the string s. Invalid UTF-8 becomes U+FFFD,
// as in encoding/json; use utf8.ValidString to detect it.
func String(s string) Value {
	if plain([]byte(s)) == len(s) { // the usual case, with a single copy
		return Value{`"` + s + `"`}
	}
	out := append(make([]byte, 0, len(s)+len(s)/8+2), '"')
	for _, r := range s {
		out = appendRune(out, r)
	}
	return Value{string(append(out, '"'))}
}

// Bytes returns String(string(b)), but copies b only once.
func Bytes(b []byte) Value {
	if plain(b) == len(b) {
		return Value{`"` + string(b) + `"`}
	}
	return String(string(b))
}

// Parse parses the JSON text of a value. White space
// around it is allowed. Errors are of type *Error.
func Parse(text string) (Value, error) { return parse([]byte(text)) }

func parse(text []byte) (Value, error) {
	front := 0
	for front < len(text) && isSpace(text[front]) {
		front++
	}
	canonical, n, err := Scan(text[front:])
	if err != nil {
		err.(*Error).At += front
		return Value{}, err
	}
	for end := front + n; end < len(text); end++ {
		if !isSpace(text[end]) {
			return Value{}, &Error{end, "unexpected data after the value"}
		}
	}
	return fromCanonical(string(canonical)), nil
}

func isSpace(b byte) bool { return b == ' ' || b == '\n' || b == '\r' || b == '\t' }

// FromPayload returns the value of an entry's payload.
// It returns an error if the payload is not canonical.
func FromPayload(payload []byte) (Value, error) {
	v, err := parse(payload)
	if err != nil {
		return Value{}, fmt.Errorf("payload of an entry: %w", err)
	}
	if v.String() != string(payload) {
		return Value{}, fmt.Errorf("payload of an entry is not canonical: %q instead of %q", payload, v.String())
	}
	return v, nil
}

// Payload returns the encoding of v in the list, in a new slice.
func (v Value) Payload() []byte { return []byte(v.String()) }

// String returns v as canonical JSON. Strings are quoted.
func (v Value) String() string {
	if v.text == "" {
		return "0"
	}
	return v.text
}

// IsString reports whether v is a string.
func (v Value) IsString() bool { return v.text != "" && v.text[0] == '"' }

// Text returns the characters of a string. ok is false for other values.
func (v Value) Text() (s string, ok bool) {
	if !v.IsString() {
		return "", false
	}
	return unquote(v.text), true
}

// Int64 returns an integer. ok is false if v is not one, or does not fit in 64 signed bits.
func (v Value) Int64() (n int64, ok bool) {
	n, err := strconv.ParseInt(v.String(), 10, 64)
	return n, err == nil
}

// BigInt returns an integer of any size. ok is false for other values, also for 1.0.
func (v Value) BigInt() (n *big.Int, ok bool) {
	if v.IsString() {
		return nil, false
	}
	return new(big.Int).SetString(v.String(), 10)
}

// MarshalJSON returns the canonical text.
func (v Value) MarshalJSON() ([]byte, error) { return v.Payload(), nil }

// UnmarshalJSON accepts what Parse does.
func (v *Value) UnmarshalJSON(text []byte) error {
	parsed, err := parse(text)
	if err == nil {
		*v = parsed
	}
	return err
}
