package input

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode is Text for a byte slice.
func Decode(text []byte) []byte {
	decoded, _ := io.ReadAll(Text(bytes.NewReader(text))) // only the reader could fail
	return decoded
}

// Text returns the text of in without a byte-order mark. It converts UTF-16 that has a mark to UTF-8, with U+FFFD
// for each broken character, and passes on all other bytes. Lines end in LF or CR LF. If a file has lone
// CRs but no LF, the CRs are converted to LF.
func Text(in io.Reader) io.Reader { return &text{in: in} }

// text puts off reading until the first Read.
type text struct{ in, out io.Reader }

func (t *text) Read(p []byte) (int, error) {
	if t.out == nil {
		t.out = lines(decoder(t.in))
	}
	return t.out.Read(p)
}

// decoder returns a reader that applies the byte-order mark of in.
func decoder(in io.Reader) io.Reader {
	buffered := bufio.NewReaderSize(in, 64<<10)
	// BOMOverride waits for three bytes, which would hold up a first line like "7\n" in an open pipe.
	// No mark begins with a byte below 0xEF.
	if first, err := buffered.Peek(1); err == nil && first[0] < 0xEF {
		return buffered
	}
	return transform.NewReader(buffered, unicode.BOMOverride(transform.Nop))
}

type errorReader struct{ err error }

func (f errorReader) Read([]byte) (int, error) { return 0, f.err }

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

// CheckUTF8 returns an error with the first invalid byte if text is not UTF-8.
func CheckUTF8(text []byte) error {
	if utf8.Valid(text) { // far quicker than the search for the byte
		return nil
	}
	for {
		r, size := utf8.DecodeRune(text)
		if r == utf8.RuneError && size == 1 {
			return fmt.Errorf("not UTF-8 (byte 0x%X), but perhaps a legacy encoding like Windows-1252: save the file as UTF-8", text[0])
		}
		text = text[size:]
	}
}
