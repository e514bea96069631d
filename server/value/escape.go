package value

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Line terminators in JavaScript, but not in JSON. encoding/json escapes them too.
const (
	lineSeparator      = '\u2028'
	paragraphSeparator = '\u2029'
)

// The characters that have a short escape, and the letter that follows the backslash for each.
const (
	escaped = "\"\\\b\f\n\r\t/"
	letters = `"\bfnrt/`
)

// isCanonicalLetter reports whether canonical text has this letter after a backslash, in a short escape.
func isCanonicalLetter(b byte) bool {
	return b == '"' || b == '\\' || b == 'n' || b == 't' || b == 'r' || b == 'b' || b == 'f'
}

// rewriteString scans a string that is canonical only up
// to byte n, and returns its canonical text in new memory.
func rewriteString(text []byte, n int) ([]byte, int, error) {
	out := append(make([]byte, 0, n+64), text[:n]...)
	for n < len(text) {
		b := text[n]
		if b == '"' {
			return append(out, '"'), n + 1, nil
		}
		r, size, err := nextRune(text, n)
		if err != nil {
			return nil, 0, err
		}
		n += size
		run := text[n : n+plain(text[n:])]
		out = append(appendRune(out, r), run...)
		n += len(run)
	}
	return nil, 0, &Error{len(text), "unterminated string"}
}

// nextRune reads one character of a string, escaped or not, at byte n.
func nextRune(text []byte, n int) (r rune, size int, err error) {
	if b := text[n]; b == '\\' {
		return unescape(text, n)
	} else if b < 0x20 {
		return 0, 0, &Error{n, fmt.Sprintf("unescaped control character %#02x in a string", b)}
	}
	if r, size = utf8.DecodeRune(text[n:]); r == utf8.RuneError && size == 1 {
		return 0, 0, &Error{n, "invalid UTF-8 in a string"}
	}
	return r, size, nil
}

// unescape reads the escape at byte n.
func unescape(text []byte, n int) (r rune, size int, err error) {
	if n+1 >= len(text) {
		return 0, 0, &Error{len(text), "unterminated escape sequence"}
	}
	if i := strings.IndexByte(letters, text[n+1]); i >= 0 {
		return rune(escaped[i]), 2, nil
	}
	if text[n+1] == 'u' {
		return unescapeUnicode(text, n)
	}
	return 0, 0, &Error{n, fmt.Sprintf("unknown escape \\%c", text[n+1])}
}

// unescapeUnicode reads \uXXXX, or two of them that form a surrogate pair.
func unescapeUnicode(text []byte, n int) (r rune, size int, err error) {
	high, ok := hex4(text, n)
	if !ok {
		return 0, 0, &Error{n, "expected four hexadecimal digits after \\u"}
	}
	if !utf16.IsSurrogate(high) {
		return high, 6, nil
	}
	low, _ := hex4(text, n+6)
	if r = utf16.DecodeRune(high, low); r == utf8.RuneError {
		return 0, 0, &Error{n, "unpaired surrogate"}
	}
	return r, 12, nil
}

// unquote returns the characters of a canonical string. Unlike strconv.Unquote, it copies the text between escapes in one step.
func unquote(text string) string {
	rest := text[1 : len(text)-1]
	var out strings.Builder
	for at := strings.IndexByte(rest, '\\'); at >= 0; at = strings.IndexByte(rest, '\\') {
		r, _, after, _ := strconv.UnquoteChar(rest[at:], '"') // canonical escapes are valid in Go, and mean the same
		out.Grow(len(rest))
		out.WriteString(rest[:at])
		out.WriteRune(r)
		rest = after
	}
	if out.Len() == 0 {
		return rest
	}
	out.WriteString(rest)
	return out.String()
}

// hex4 reads \uXXXX at byte n.
func hex4(text []byte, n int) (rune, bool) {
	if len(text) < n+6 || text[n] != '\\' || text[n+1] != 'u' {
		return 0, false
	}
	v, err := strconv.ParseUint(string(text[n+2:n+6]), 16, 16)
	return rune(v), err == nil
}

// appendRune appends a character of a string in canonical form.
func appendRune(out []byte, r rune) []byte {
	if r >= 0x20 && r != '"' && r != '\\' && r != lineSeparator && r != paragraphSeparator {
		return utf8.AppendRune(out, r)
	}
	if i := strings.IndexRune(escaped, r); i >= 0 {
		return append(out, '\\', letters[i])
	}
	return fmt.Appendf(out, `\u%04x`, r)
}
