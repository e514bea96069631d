package cli

import (
	"testing"
)

func TestSizesAndAgesAreParsed(t *testing.T) {
	for text, want := range map[string]SizeLimit{"0": 0, "123": 123, "10GiB": 10 << 30, "2 mib": 2 << 20, "5GB": 5e9} {
		if got := SizeLimit(1); got.Set(text) != nil || got != want {
			t.Errorf("size %q is %d, want %d", text, got, want)
		}
	}
	for text, want := range map[string]AgeLimit{"0": 0, "7d": 604800, "1h30m": 5400, "1d1s": 86401, "36500d": 3153600000} {
		if got := AgeLimit(1); got.Set(text) != nil || got != want || got.String() != text {
			t.Errorf("age %q is %d, want %d", text, got, want)
		}
	}
	for _, text := range []string{"", "-1", "1.5h", "d", "500ms", "1s1d", "36501d", "GiB", "99999999999TiB"} {
		if new(SizeLimit).Set(text) == nil || new(AgeLimit).Set(text) == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
