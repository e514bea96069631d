package terminal

import (
	"fmt"
	"io"
	"unicode"
	"unicode/utf8"
)

// Escaping returns the writer for users' values. If w is a terminal, characters that would control it or reorder its
// text are written as \uXXXX, which means the same in JSON, and invalid bytes as \xXX. Any other w gets the exact bytes.
func Escaping(w io.Writer) io.Writer {
	if !Is(w) {
		return w
	}
	return &escaper{out: w}
}

type escaper struct {
	out   io.Writer
	begun []byte // the start of a character that the next write completes
}

func (e *escaper) Write(p []byte) (int, error) {
	var shown []byte
	text := append(e.begun, p...)
	for utf8.FullRune(text) {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && size == 1:
			shown = fmt.Appendf(shown, `\x%02x`, text[0])
		case r != '\n' && r != '\t' && unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp):
			shown = fmt.Appendf(shown, `\u%04x`, r)
		default:
			shown = append(shown, text[:size]...)
		}
		text = text[size:]
	}
	e.begun = text
	if _, err := e.out.Write(shown); err != nil {
		return 0, err
	}
	return len(p), nil
}
