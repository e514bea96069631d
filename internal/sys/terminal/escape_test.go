package terminal

import (
	"strings"
	"testing"
)

func TestControlsAreEscapedWhereverAWriteEnds(t *testing.T) {
	const plain = "é שלום 👩\u200d💻 \ufffd\t\n"
	const text = "\x1b[2J\r\x7f\u009b\u202e\u2066\u2028\x9b\xe2" + plain
	const want = `\u001b[2J\u000d\u007f\u009b\u202e\u2066\u2028\x9b\xe2` + plain
	for cut := range len(text) {
		var shown strings.Builder
		e := &escaper{out: &shown}
		for _, part := range []string{text[:cut], text[cut:]} {
			if n, err := e.Write([]byte(part)); n != len(part) || err != nil {
				t.Fatalf("wrote %d of %d bytes: %v", n, len(part), err)
			}
		}
		if shown.String() != want {
			t.Errorf("cut at %d: got %q", cut, shown.String())
		}
	}
}
