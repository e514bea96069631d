package input

import (
	"fmt"
	"unicode/utf8"

	"paxos/server/value"
)

// CutLenient returns the first piece of a text, which has at most limit bytes as JSON, and the rest of the text.
// It reads at most [LenientReach] bytes, so the caller need not have more of a long text.
func CutLenient(text []byte, limit int) (piece value.Value, rest []byte) {
	kept := make([]byte, 0, min(len(text), limit))
	size := quotes
	for len(text) > 0 {
		r, n := utf8.DecodeRune(text)
		next := form{text: text[:n], size: n}
		switch {
		case n == 1:
			next = byteForms[text[0]]
		case r == '\u2028', r == '\u2029':
			next.size = len(`\u2028`)
		}
		size += next.size
		if size > limit && len(kept) > 0 { // even with a tiny limit, the text must get shorter
			break
		}
		kept = append(kept, next.text...)
		text = text[n:]
	}
	return value.Bytes(kept), text
}

// LenientReach returns how many bytes of a text decide its first piece.
func LenientReach(limit int) int { return limit + utf8.UTFMax }

// quotes is the size of an empty string as JSON.
const quotes = len(`""`)

// form is a character or an invalid byte within a piece.
type form struct {
	text []byte
	size int // in JSON
}

// byteForms has the form of each byte that is not part of a longer character.
var byteForms = func() (forms [256]form) {
	for b := range forms {
		text := []byte{byte(b)}
		if b >= utf8.RuneSelf {
			text = fmt.Appendf(nil, `\x%02x`, b)
		}
		forms[b] = form{text: text, size: len(value.Bytes(text).String()) - quotes}
	}
	return forms
}()
