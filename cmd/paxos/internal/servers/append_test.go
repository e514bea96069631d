package servers

import (
	"strings"
	"testing"
)

func TestTheNegativeArgumentOfAFlagIsNotTheValue(t *testing.T) {
	for args, want := range map[string]string{
		"append FILE --timeout -1 5":    "append FILE --timeout -1 5",
		"append FILE --if-length -1 5":  "append FILE --if-length -1 5",
		"append FILE --server -1 -5 -q": "append FILE --server -1 -q -- -5",
		"append FILE --server=1 -5":     "append FILE --server=1 -- -5",
		"append FILE --quiet -5":        "append FILE --quiet -- -5",
		"append port -5":                "append port -- -5",
	} {
		if got := strings.Join(NegativeValue(strings.Fields(args)), " "); got != want {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
}
