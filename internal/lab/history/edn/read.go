package edn

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// mostDepth limits the nesting of values, because the reader is recursive.
const mostDepth = 200

// Reader reads a sequence of values.
type Reader struct {
	in    *bufio.Reader
	at    Position // of the next character
	last  Position // of the last character read
	depth int
	began Position // start of the last value read
}

// NewReader returns a Reader that reads from in.
func NewReader(in io.Reader) *Reader {
	return &Reader{in: bufio.NewReaderSize(in, 64<<10), at: Position{1, 1}}
}

// Next reads the next value. It returns io.EOF after the last one, and an *Error
// for invalid input.
func (r *Reader) Next() (any, error) {
	v, closing, err := r.value()
	if err == nil && closing != 0 {
		err = r.wrong("%q closes nothing", closing)
	}
	return v, err
}

// Began returns the start of the value last returned by Next.
func (r *Reader) Began() Position { return r.began }

func (r *Reader) wrong(format string, args ...any) error {
	return &Error{At: r.last, Text: fmt.Sprintf(format, args...)}
}

// rune reads the next character.
func (r *Reader) rune() (rune, error) {
	c, size, err := r.in.ReadRune()
	r.last = r.at
	switch {
	case err != nil:
		return 0, err
	case c == '\uFFFD' && size == 1:
		return 0, r.wrong("invalid UTF-8")
	case c == '\n':
		r.at = Position{r.at.Line + 1, 1}
	default:
		r.at.Column++
	}
	return c, nil
}

// inside is like rune, but returns an error at the end of the text.
func (r *Reader) inside(what string) (rune, error) {
	c, err := r.rune()
	if errors.Is(err, io.EOF) {
		return 0, r.wrong("the text ends within %s", what)
	}
	return c, err
}

func space(c rune) bool {
	return c == ' ' || c == ',' || c == '\n' || c == '\t' || c == '\r' || c == '\f'
}

// skip skips white space and comments, and returns the next character.
func (r *Reader) skip() (rune, error) {
	for comment := false; ; {
		c, err := r.rune()
		comment = c == ';' || comment && c != '\n'
		if err != nil || !comment && !space(c) {
			return c, err
		}
	}
}

// value reads a value, or a character that closes a collection.
func (r *Reader) value() (v any, closing rune, err error) {
	for {
		c, err := r.skip()
		if err != nil {
			return nil, 0, err
		}
		if c == ')' || c == ']' || c == '}' {
			return nil, c, nil
		}
		began := r.last
		v, ignored, err := r.from(c)
		if err != nil || !ignored {
			r.began = began
			return v, 0, err
		}
	}
}

// from reads the value that starts with c. ignored is true if the value is to be discarded (#_).
func (r *Reader) from(c rune) (v any, ignored bool, err error) {
	if r.depth++; r.depth > mostDepth {
		return nil, false, r.wrong("more than %d values within each other", mostDepth)
	}
	defer func() { r.depth-- }()
	switch c {
	case '[':
		v, err = r.vector()
	case '(':
		var all []any
		all, err = r.sequence(')', "a list")
		v = List(all)
	case '{':
		v, err = r.dictionary()
	case '"':
		v, err = r.text()
	case '\\':
		v, err = r.char()
	case '#':
		return r.dispatch()
	default:
		v, err = r.atom(c)
	}
	return v, false, err
}

// sequence reads values up to the closing character.
func (r *Reader) sequence(end rune, what string) (all []any, err error) {
	for {
		v, more, err := r.element(end, what)
		if err != nil || !more {
			return all, err
		}
		all = append(all, v)
	}
}

// element reads the next value of a collection. more is false at its end.
func (r *Reader) element(end rune, what string) (v any, more bool, err error) {
	v, closing, err := r.value()
	switch {
	case errors.Is(err, io.EOF):
		return nil, false, r.wrong("the text ends within %s", what)
	case err != nil:
		return nil, false, err
	case closing == 0:
		return v, true, nil
	case closing != end:
		return nil, false, r.wrong("%q where %q must close %s", closing, end, what)
	}
	return nil, false, nil
}

// vector reads a vector. It returns Ints if there are only integers, because the
// lists in histories are long.
func (r *Reader) vector() (any, error) {
	var ints Ints
	for {
		v, more, err := r.element(']', "a vector")
		if err != nil {
			return nil, err
		}
		i, isInt := v.(int64)
		switch {
		case !more && len(ints) == 0:
			return Vector(nil), nil
		case !more:
			return ints, nil
		case !isInt:
			return r.mixed(ints, v)
		}
		ints = append(ints, i)
	}
}

// mixed reads the rest of a vector that contains other values than integers.
func (r *Reader) mixed(ints Ints, next any) (any, error) {
	all := make(Vector, 0, len(ints)+1)
	for _, i := range ints {
		all = append(all, i)
	}
	rest, err := r.sequence(']', "a vector")
	return append(append(all, next), rest...), err
}

func (r *Reader) dictionary() (Map, error) {
	m := Map{At: r.last}
	all, err := r.sequence('}', "a map")
	if err == nil && len(all)%2 != 0 {
		err = r.wrong("a key without a value")
	}
	for i := 0; i+1 < len(all); i += 2 {
		m.Pairs = append(m.Pairs, Pair{all[i], all[i+1]})
	}
	return m, err
}

// delimiter reports whether c ends a name or a number.
func delimiter(c rune) bool { return space(c) || strings.ContainsRune(`()[]{}";\`, c) }

// token reads a name or a number that starts with c.
func (r *Reader) token(c rune) (string, error) {
	var b strings.Builder
	b.WriteRune(c)
	for {
		c, err := r.rune()
		if errors.Is(err, io.EOF) {
			return b.String(), nil
		}
		if err != nil {
			return "", err
		}
		if delimiter(c) {
			_ = r.in.UnreadRune() // never fails after ReadRune
			r.at = r.last
			return b.String(), nil
		}
		b.WriteRune(c)
	}
}

// atom reads nil, a boolean, a number, a keyword or a symbol.
func (r *Reader) atom(c rune) (any, error) {
	at := r.last
	text, err := r.token(c)
	if err != nil {
		return nil, err
	}
	v, ok := atomOf(text)
	if !ok {
		return nil, &Error{At: at, Text: strconv.Quote(shorten(text)) + " is not a value"}
	}
	return v, nil
}

func shorten(text string) string { return Shorten(text, 40) }

func atomOf(text string) (any, bool) {
	switch {
	case text == "nil":
		return nil, true
	case text == "true" || text == "false":
		return text == "true", true
	case numeric(text):
		return numberOf(text)
	case text[0] == ':':
		return Keyword(text[1:]), name(text[1:])
	}
	return Symbol(text), name(text)
}

// numeric reports whether a text starts like a number.
func numeric(text string) bool {
	digits := strings.TrimLeft(text[:min(2, len(text))], "+-")
	return digits != "" && digits[0] >= '0' && digits[0] <= '9'
}

func numberOf(text string) (any, bool) {
	if i, err := strconv.ParseInt(text, 10, 64); err == nil {
		return i, true
	}
	if hex, ok := strings.CutPrefix(text, "0x"); ok { // as in #object[...]
		i, err := strconv.ParseUint(hex, 16, 63)
		return int64(i), err == nil
	}
	if f, err := strconv.ParseFloat(text, 64); err == nil && strings.ContainsAny(text, ".eE") {
		return f, numberForm.MatchString(text)
	}
	return Number(text), numberForm.MatchString(text)
}

// numberForm matches numbers: 7, 7N, 1/3, 1.5e300, 1.5M.
var numberForm = regexp.MustCompile(`^[+-]?(\d+N?|\d+/\d+|\d+(\.\d*)?([eE][+-]?\d+)?M?)$`)

// name reports whether a text can be a symbol's name. It accepts more than EDN
// does, as Clojure prints more.
func name(text string) bool { return text != "" && !strings.ContainsAny(text, "@`~^") }

// text reads a string after the opening quote.
func (r *Reader) text() (string, error) {
	var b strings.Builder
	for {
		c, err := r.inside("a string")
		switch {
		case err != nil:
			return "", err
		case c == '"':
			return b.String(), nil
		case c == '\\':
			if c, err = r.escaped(); err != nil {
				return "", err
			}
		}
		b.WriteRune(c)
	}
}

var escapes = map[rune]rune{'t': '\t', 'r': '\r', 'n': '\n', 'b': '\b', 'f': '\f', '"': '"', '\\': '\\'}

// escaped reads an escape sequence after the backslash.
func (r *Reader) escaped() (rune, error) {
	c, err := r.inside("a string")
	if err != nil {
		return 0, err
	}
	if e, ok := escapes[c]; ok {
		return e, nil
	}
	if c != 'u' {
		return 0, r.wrong("no escape begins with \\%c", c)
	}
	var hex [4]byte
	for i := range hex {
		if c, err = r.inside("a string"); err != nil {
			return 0, err
		}
		hex[i] = byte(min(c, utf8.RuneSelf))
	}
	code, err := strconv.ParseUint(string(hex[:]), 16, 16)
	if err != nil {
		return 0, r.wrong("\\u wants four hexadecimal digits")
	}
	if utf16.IsSurrogate(rune(code)) {
		return 0, r.wrong("\\u%s is half of a character", hex[:])
	}
	return rune(code), nil
}

var charNames = map[string]rune{"newline": '\n', "return": '\r', "space": ' ', "tab": '\t', "formfeed": '\f', "backspace": '\b'}

// char reads a character after the backslash.
func (r *Reader) char() (Char, error) {
	at := r.last
	c, err := r.inside("a character")
	if err != nil {
		return 0, err
	}
	text, err := r.token(c)
	if err != nil {
		return 0, err
	}
	if n, ok := charNames[text]; ok {
		return Char(n), nil
	}
	if utf8.RuneCountInString(text) == 1 {
		return Char(c), nil
	}
	if code, err := strconv.ParseUint(text[1:], 16, 16); c == 'u' && err == nil {
		return Char(code), nil
	}
	return 0, &Error{At: at, Text: strconv.Quote(`\`+shorten(text)) + " is not a character"}
}

// dispatch reads the rest of a form that starts with #.
func (r *Reader) dispatch() (v any, ignored bool, err error) {
	c, err := r.inside("what follows #")
	if err != nil {
		return nil, false, err
	}
	switch {
	case c == '{':
		all, err := r.sequence('}', "a set")
		return Set(all), false, err
	case c == '_':
		_, err := r.needed("#_")
		return nil, true, err
	case delimiter(c) || c == '<' || c == '\'':
		return nil, false, r.wrong("#%c begins nothing that can be read", c)
	}
	at := r.last
	tag, err := r.token(c)
	if err != nil {
		return nil, false, err
	}
	if special, ok := strings.CutPrefix(tag, "#"); ok {
		f, known := specials[special]
		if !known {
			err = &Error{At: at, Text: strconv.Quote("#"+shorten(tag)) + " is not a number"}
		}
		return f, false, err
	}
	v, err = r.needed("#" + shorten(tag))
	return Tagged{tag, v}, false, err
}

// needed reads a value and returns an error if there is none.
func (r *Reader) needed(what string) (any, error) {
	v, closing, err := r.value()
	if errors.Is(err, io.EOF) || err == nil && closing != 0 {
		return nil, r.wrong("no value follows %s", what)
	}
	return v, err
}

// specials are the numbers written with ##.
var specials = map[string]float64{"Inf": math.Inf(1), "-Inf": math.Inf(-1), "NaN": math.NaN()}
