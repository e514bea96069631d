package input

import (
	"encoding/binary"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

// encoded is text in UTF-16 with a byte-order mark.
func encoded(text string, order binary.AppendByteOrder) string {
	b := order.AppendUint16(nil, 0xFEFF)
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func TestTextIsReadAsPeopleSaveIt(t *testing.T) {
	const text = "# Größe 漢字 😀\nn1\t \n\nn2"
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	for what, c := range map[string]struct{ saved, want string }{
		"as it is":                  {text, text},
		"nothing":                   {"", ""},
		"a mark only":               {"\uFEFF", ""},
		"a mark":                    {"\uFEFF" + text, text},
		"UTF-16, little-endian":     {encoded(text, binary.LittleEndian), text},
		"UTF-16, big-endian":        {encoded(text, binary.BigEndian), text},
		"CR LF":                     {crlf, crlf},
		"UTF-16 with CR LF":         {encoded(crlf, binary.LittleEndian), crlf},
		"CR":                        {strings.ReplaceAll(text, "\n", "\r"), text},
		"UTF-16 with CR":            {encoded(strings.ReplaceAll(text, "\n", "\r"), binary.BigEndian), text},
		"a CR within a line":        {"a\rb\nc\r", "a\rb\nc\r"},
		"a legacy code page":        {"gr\xFCn", "gr\xFCn"},
		"a mark and invalid bytes":  {"\uFEFFgr\xFCn", "gr\xFCn"},
		"NULs without a mark":       {"a\x00\n\x00", "a\x00\n\x00"},
		"long lines":                {strings.Repeat("x", 3*lookAhead) + "\r\n", strings.Repeat("x", 3*lookAhead) + "\r\n"},
		"an LF far behind a CR":     {"\r" + strings.Repeat("x", lookAhead/2) + "\n", "\r" + strings.Repeat("x", lookAhead/2) + "\n"},
		"many lines that end in CR": {strings.Repeat("1234567\r", lookAhead/4), strings.Repeat("1234567\n", lookAhead/4)},
	} {
		for how, in := range map[string]io.Reader{"at once": strings.NewReader(c.saved), "in halves": iotest.HalfReader(strings.NewReader(c.saved)), "with the end": iotest.DataErrReader(strings.NewReader(c.saved))} {
			if got, err := io.ReadAll(Text(in)); err != nil || string(got) != c.want {
				t.Errorf("%s, %s: %.60q, %v; want %.60q", what, how, got, err, c.want)
			}
		}
	}
}

func TestBrokenUTF16BecomesReplacementCharacters(t *testing.T) {
	for saved, want := range map[string]string{
		encoded("a\nb\n", binary.LittleEndian) + "x":       "a\nb\n\uFFFD",
		encoded("a\n", binary.BigEndian) + "\xD8\x00\x00a": "a\n\uFFFDa",
		encoded("a\n", binary.BigEndian) + "\xDC\x00":      "a\n\uFFFD",
		encoded("a\n", binary.BigEndian) + "\xD8\x00":      "a\n\uFFFD",
	} {
		if got := Decode([]byte(saved)); string(got) != want {
			t.Errorf("%q: %q, want %q", saved, got, want)
		}
	}
}

func TestAShortFirstLineArrivesWithoutAFurtherRead(t *testing.T) {
	for saved, want := range map[string]string{
		"7\n": "7\n", "\n": "\n", "\xE4\n": "\xE4\n", "\uFEFF7\n": "7\n", encoded("7\n", binary.LittleEndian): "7\n",
	} {
		silence := readerFunc(func([]byte) (int, error) {
			t.Errorf("%q: an open pipe would wait for more", saved)
			return 0, io.EOF
		})
		got := make([]byte, 16)
		n, err := Text(io.MultiReader(strings.NewReader(saved), silence)).Read(got)
		if err != nil || string(got[:n]) != want {
			t.Errorf("%q: %q, %v; want %q", saved, got[:n], err, want)
		}
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func TestReadErrorsArePassedOn(t *testing.T) {
	broken := errors.New("broken disk")
	for _, begin := range []string{"", "a", "a\n", "a\r", "\uFEFF", "\xFF\xFEa\x00"} {
		if _, err := io.ReadAll(Text(io.MultiReader(strings.NewReader(begin), iotest.ErrReader(broken)))); !errors.Is(err, broken) {
			t.Errorf("behind %q: %v", begin, err)
		}
	}
}

func TestTheFirstByteThatIsNotUTF8IsNamed(t *testing.T) {
	for text, want := range map[string]string{
		"gr\xFCn \x80": "0xFC", "\uFFFD ü \x80": "0x80", "x\xC3": "0xC3",
	} {
		if err := CheckUTF8([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v, want %q", text, err, want)
		}
	}
	if err := CheckUTF8([]byte("grün \uFFFD 😀")); err != nil {
		t.Error(err)
	}
}

// Text in UTF-16 is the text itself, and UTF-8 without marks and lone CRs stays as it is.
func FuzzText(f *testing.F) {
	f.Add("a\r\nb", false)
	f.Add("ü😀\n", true)
	f.Fuzz(func(t *testing.T, text string, big bool) {
		text = strings.ToValidUTF8(text, "?")
		var order binary.AppendByteOrder = binary.LittleEndian
		if big {
			order = binary.BigEndian
		}
		want := text
		if !strings.Contains(text, "\n") {
			want = strings.ReplaceAll(text, "\r", "\n")
		}
		if got := Decode([]byte(encoded(text, order))); string(got) != want {
			t.Errorf("UTF-16: %q, want %q", got, want)
		}
		if got := Decode([]byte("\uFEFF" + text)); string(got) != want {
			t.Errorf("UTF-8: %q, want %q", got, want)
		}
		if got := Decode([]byte(text)); string(got) != strings.TrimPrefix(want, "\uFEFF") {
			t.Errorf("without a mark: %q, want %q", got, want)
		}
	})
}

func TestStandardInputIsOpenedOnce(t *testing.T) {
	files := NewFiles(strings.NewReader("text\xFF"))
	if text, err := files.ReadText(Stdin, 10); err != nil || string(text) != "text\xFF" {
		t.Errorf("read %q, %v", text, err)
	}
	if _, err := files.Open(Stdin); err == nil || !strings.Contains(err.Error(), "standard input is read for something else already") {
		t.Errorf("opened twice: %v", err)
	}
	files.Rewind()
	if text, err := files.ReadText(Stdin, 10); err != nil || string(text) != "text\xFF" {
		t.Errorf("read %q once more, %v", text, err)
	}
	files = NewFiles(strings.NewReader("text"))
	if _, err := files.ReadText(Stdin, 3); err == nil || !strings.Contains(err.Error(), "standard input: larger than 3 bytes") {
		t.Errorf("larger than it may be: %v", err)
	}
}

func TestOnlyTheMinusOfACommandIsStandardInput(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile(Stdin, []byte("file"), 0o600); err != nil {
		t.Fatal(err)
	}

	command := NewFiles(strings.NewReader("input"))
	for _, c := range []struct {
		files      *Files
		name, want string
	}{{command, "./-", "file"}, {command, Stdin, "input"}, {nil, Stdin, "file"}} {
		c.files.Rewind()
		if text, err := c.files.ReadText(c.name, 10); err != nil || string(text) != c.want {
			t.Errorf("%s has %q, %v; want %q", c.name, text, err, c.want)
		}
	}
}
