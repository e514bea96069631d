package input

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// EncodingError is returned for text in an unsupported or invalid encoding.
type EncodingError struct {
	Line int // starting at 1
	Text string
}

func (e *EncodingError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Text) }

const saveAsUTF8 = "save the file as UTF-8"

// Decode is Text for a byte slice.
func Decode(text []byte) ([]byte, error) { return io.ReadAll(Text(bytes.NewReader(text))) }

// Text returns the text of in as UTF-8 without a byte-order mark. Lines end in LF or CR LF. If a
// file has lone CRs but no LF, the CRs are converted to LF. The error may be an *EncodingError.
func Text(in io.Reader) io.Reader { return &text{in: in} }

// DirtyText is Text for a caller that copes with invalid UTF-8. It passes on the zeros that a crash or a
// truncation leaves at the start of a log, and half a surrogate pair as three invalid bytes.
func DirtyText(in io.Reader) io.Reader { return &text{in: in, dirty: true} }

// text detects the encoding at the first Read.
type text struct {
	in, out io.Reader
	dirty   bool // see DirtyText
}

func (t *text) Read(p []byte) (int, error) {
	if t.out == nil {
		t.out = lines(t.encoding(bufio.NewReaderSize(t.in, 64<<10)))
	}
	return t.out.Read(p)
}

// encoding returns a decoder for the encoding given by the byte-order
// mark. Without a mark, the text is in UTF-8 or a legacy code page.
func (t *text) encoding(in *bufio.Reader) io.Reader {
	first, _ := in.Peek(1)
	if len(first) == 0 || first[0] != 0 && first[0] < 0xEF {
		if second, _ := in.Peek(min(2, in.Buffered())); len(second) == 2 && second[1] == 0 && !t.dirty {
			return unsupported("UTF-16 without a byte-order mark")
		}
		return in
	}
	mark, _ := in.Peek(4)
	switch {
	case bytes.HasPrefix(mark, []byte("\xEF\xBB\xBF")):
		_, _ = in.Discard(3)
	case bytes.Equal(mark, []byte("\xFF\xFE\x00\x00")), bytes.Equal(mark, []byte("\x00\x00\xFE\xFF")):
		return unsupported("UTF-32")
	case bytes.HasPrefix(mark, []byte("\xFF\xFE")):
		_, _ = in.Discard(2)
		return &utf16Text{in: in, order: binary.LittleEndian, line: 1, dirty: t.dirty}
	case bytes.HasPrefix(mark, []byte("\xFE\xFF")):
		_, _ = in.Discard(2)
		return &utf16Text{in: in, order: binary.BigEndian, line: 1, dirty: t.dirty}
	case mark[0] == 0 && !t.dirty:
		return unsupported("UTF-16 without a byte-order mark, or not text")
	}
	return in
}

func unsupported(encoding string) io.Reader {
	return errorReader{&EncodingError{1, "the file is " + encoding + ": " + saveAsUTF8}}
}

type errorReader struct{ err error }

func (f errorReader) Read([]byte) (int, error) { return 0, f.err }

// utf16Text decodes UTF-16.
type utf16Text struct {
	in    *bufio.Reader
	order binary.ByteOrder
	line  int
	dirty bool   // see DirtyText
	out   []byte // decoded, but not read yet
	err   error  // returned after out
}

func (t *utf16Text) Read(p []byte) (int, error) {
	if len(t.out) == 0 && t.err == nil {
		t.out = t.out[:0]
		for len(t.out) < 4096 && t.err == nil {
			t.next()
			if t.in.Buffered() < 4 {
				break // return available text without waiting for more
			}
		}
	}
	if len(t.out) == 0 {
		return 0, t.err
	}
	n := copy(p, t.out)
	t.out = t.out[n:]
	return n, nil
}

// next decodes a character.
func (t *utf16Text) next() {
	r, ok := t.unit()
	if ok && utf16.IsSurrogate(r) && t.dirty && !t.completes(r) {
		t.out = append(t.out, 0xE0|byte(r>>12), 0x80|byte(r>>6)&0x3F, 0x80|byte(r)&0x3F) // as if it were a character
		return
	}
	if ok && utf16.IsSurrogate(r) {
		low, _ := t.unit()
		if r = utf16.DecodeRune(r, low); r == utf8.RuneError {
			ok, t.err = false, &EncodingError{t.line, "broken UTF-16 (half a surrogate pair): " + saveAsUTF8}
		}
	}
	if !ok {
		return
	}
	if r == '\n' {
		t.line++
	}
	t.out = utf8.AppendRune(t.out, r)
}

// completes reports whether the next unit forms a pair with a surrogate. A read error leaves that to unit.
func (t *utf16Text) completes(first rune) bool {
	next, err := t.in.Peek(2)
	if err != nil {
		return err != io.EOF
	}
	return utf16.DecodeRune(first, rune(t.order.Uint16(next))) != utf8.RuneError
}

func (t *utf16Text) unit() (rune, bool) {
	var b [2]byte
	if _, err := io.ReadFull(t.in, b[:]); err != nil {
		if errors.Is(err, io.ErrUnexpectedEOF) {
			err = &EncodingError{t.line, "broken UTF-16 (half a character at the end): " + saveAsUTF8}
		}
		t.err = err
		return 0, false
	}
	return rune(t.order.Uint16(b[:])), true
}

// lookAhead is the maximum distance to the first LF in a file with a lone CR before it.
const lookAhead = 1 << 20

// lines converts lone CRs to LF if the text has no other line endings.
func lines(in io.Reader) io.Reader {
	var seen []byte
	block := make([]byte, 32<<10)
	for {
		n, err := in.Read(block[:min(len(block), lookAhead-len(seen))]) // the result must not depend on the sizes of reads
		seen = append(seen, block[:n]...)
		rest := in
		if err != nil {
			rest = errorReader{err}
		}
		whole := io.MultiReader(bytes.NewReader(seen), rest)
		switch {
		case bytes.IndexByte(block[:n], '\n') >= 0:
			return whole
		case err != nil && err != io.EOF: // a signal has come before the line ends are known
			return rest
		case err == nil && len(seen) < lookAhead:
		case bytes.IndexByte(seen, '\r') >= 0:
			return loneCR{whole}
		default:
			return whole
		}
	}
}

// loneCR converts text whose lines end in CR.
type loneCR struct{ in io.Reader }

func (l loneCR) Read(p []byte) (int, error) {
	n, err := l.in.Read(p)
	for i, b := range p[:n] {
		if b == '\r' {
			p[i] = '\n'
		}
	}
	return n, err
}

// CheckUTF8 returns an error if text is not UTF-8. The
// error names the encoding if it can be determined.
func CheckUTF8(text []byte) error {
	if utf8.Valid(text) { // far quicker than the search for the byte
		return nil
	}
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if r != utf8.RuneError || size > 1 {
			text = text[size:]
			continue
		}
		if c := windows1252(text[0]); c != 0 {
			return fmt.Errorf("not UTF-8 but a legacy encoding, like Windows-1252, where byte 0x%X is %q: %s", text[0], c, saveAsUTF8)
		}
		return fmt.Errorf("not UTF-8 but a legacy encoding (byte 0x%X): %s", text[0], saveAsUTF8)
	}
	return nil
}

// windows1252 returns the character of a byte from 0x80 on, 0
// if there is none. From 0xA0 on, it is the same in ISO 8859-1.
func windows1252(b byte) rune {
	if b >= 0xA0 {
		return rune(b)
	}
	return []rune("€\x00‚ƒ„…†‡ˆ‰Š‹Œ\x00Ž\x00\x00‘’“”•–—˜™š›œ\x00žŸ")[b-0x80]
}
