package input

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"
)

// Journals depend on these places.
func TestThePlacesOfTheCutsNeverChange(t *testing.T) {
	for text, want := range map[string]string{
		"short":                `"short"`,
		"1234567890123":        `"1234567890" "123"`,
		"123456789€":           `"123456789" "€"`,
		"m\xfcller":            `"m\\xfcller"`,
		"123456\xfc":           `"123456" "\\xfc"`,
		"\xe2\x82":             `"\\xe2\\x82"`,
		"\t\"\\\x00\x00\u2028": `"\t\"\\" "\u0000" "\u0000" "\u2028"`,
		"\ufffd\x7f":           "\"\ufffd\x7f\"",
	} {
		var pieces []string
		for rest := []byte(text); len(rest) > 0; {
			piece, after := CutLenient(rest, 12)
			pieces = append(pieces, piece.String())
			rest = after
		}
		if got := strings.Join(pieces, " "); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func TestATinyLimitStillShortensTheText(t *testing.T) {
	if piece, rest := CutLenient([]byte("\x00a"), 1); piece.String() != `"\u0000"` || string(rest) != "a" {
		t.Errorf("%s, %q", piece, rest)
	}
}

func FuzzCut(f *testing.F) {
	f.Add("123456789€\xe2\x82\u2029\x00\"😀😀😀 and more", uint8(3))
	f.Add("aaaaaaa😀\u2029\u2029", uint8(2))
	f.Fuzz(func(t *testing.T, text string, more uint8) {
		limit := len(`"\u0000"`) + int(more)
		var want, got strings.Builder
		for i, r := range text {
			if _, n := utf8.DecodeRuneInString(text[i:]); r == utf8.RuneError && n == 1 {
				fmt.Fprintf(&want, `\x%02x`, text[i])
			} else {
				want.WriteRune(r)
			}
		}
		for rest := []byte(text); len(rest) > 0; {
			piece, after := CutLenient(rest, limit)
			if size := len(piece.String()); size > limit || len(after) > 0 && size <= limit-len(`\u0000`) {
				t.Fatalf("%s does not suit the limit %d", piece, limit)
			}
			if early, _ := CutLenient(rest[:min(len(rest), LenientReach(limit))], limit); early != piece {
				t.Fatalf("%s within the reach, but %s with the whole text", early, piece)
			}
			characters, _ := piece.Text()
			got.WriteString(characters)
			rest = after
		}
		if got.String() != want.String() {
			t.Fatalf("the pieces give %q, want %q", &got, &want)
		}
	})
}
