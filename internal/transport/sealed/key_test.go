package sealed

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func keyFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "the.key")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestAKeyIsTheTextOfAFileWithoutTheSpaceAroundIt(t *testing.T) {
	long := strings.Repeat("k", MaxSecret)
	for text, want := range map[string]string{
		"0123456789abcdef":         "0123456789abcdef",
		"\n 0123456789 abcdef\r\n": "0123456789 abcdef",
		long:                       long,
	} {
		if got, err := ReadSecret(nil, keyFile(t, text)); err != nil || string(got) != want {
			t.Errorf("%q is the key %q, %v", text, got, err)
		}
	}
}

func TestAKeyIsTheSameHoweverItsTextIsSaved(t *testing.T) {
	const want = "0123456789abcdef"
	wide := func(text string) string { return strings.Join(strings.Split(text, ""), "\x00") + "\x00" }
	for _, text := range []string{
		"\uFEFF" + want + "\r\n", "\xFF\xFE" + wide(want+"\r\n"), "\xFE\xFF\x00" + strings.TrimSuffix(wide(want), "\x00"),
	} {
		if secret, err := ReadSecret(nil, keyFile(t, text)); err != nil || string(secret) != want {
			t.Errorf("%q: the key is %q, %v", text, secret, err)
		}
	}
	for _, bytes := range []string{"\xFF\xFE3456789abcdef\x01\x02", "\x00\x00\xFE\xFF456789abcdef", "01234567\r9abcdefg", "gr\xFCn456789abcdef", "0\x0023456789abcdef"} {
		if secret, err := ReadSecret(nil, keyFile(t, bytes)); err != nil || string(secret) != bytes {
			t.Errorf("%q: the key is %q, %v", bytes, secret, err)
		}
	}
}

// Data that was sealed with a key opens only as long as its file gives the same key.
func TestAKeyWithAMarkIsTextOnlyIfAllOfItIsValid(t *testing.T) {
	const digits, wide = "0123456789abcdef", "0\x001\x002\x003\x004\x005\x006\x007\x008\x009\x00a\x00b\x00c\x00d\x00e\x00f\x00"
	const unchanged = ""
	for file, want := range map[string]string{
		"\uFEFF" + digits + "\uFFFD":           digits + "\uFFFD",
		"\xFF\xFE" + wide + "\xFD\xFF":         digits + "\uFFFD",
		"\xFF\xFE" + wide + "\x3D\xD8\x00\xDE": digits + "😀",
		"\uFEFF" + digits + "\rx":              digits + "\nx",
		"\uFEFF" + digits + "\xFC":             unchanged,
		"\xFF\xFE" + wide + "x":                unchanged, // half a character
		"\xFF\xFE" + wide + "\x3D\xD8":         unchanged, // half a surrogate pair
		"\xFE\xFF\xDC\x00" + digits:            unchanged,
		"\xFF\xFE\x00\x00" + wide:              unchanged, // the mark of UTF-32
	} {
		if secret, err := ReadSecret(nil, keyFile(t, file)); err != nil || string(secret) != cmp.Or(want, file) {
			t.Errorf("%q: the key is %q, %v", file, secret, err)
		}
	}
}

func TestAKeyThatIsTooShortTooLongOrMissingIsRefused(t *testing.T) {
	for text, says := range map[string]string{
		"":                               "0 bytes",
		"0123456789abcde":                "15 bytes",
		"0123456789abc  \n":              "at least 16",
		strings.Repeat("k", MaxSecret+1): "longer than 4096",
	} {
		path := keyFile(t, text)
		if _, err := ReadSecret(nil, path); err == nil || !strings.Contains(err.Error(), says) || !strings.Contains(err.Error(), path) {
			t.Errorf("a key of %d bytes: %v; want the file and %q", len(text), err, says)
		}
	}
	if _, err := ReadSecret(nil, "/no/such.key"); err == nil || !strings.Contains(err.Error(), "/no/such.key") {
		t.Errorf("a missing file: %v", err)
	}
	if _, err := ReadSecret(nil, "/dev/zero"); err == nil {
		t.Error("an endless file was read")
	}
}

func TestAKeyFileIsExposedIfOthersReadOrAnotherWritesIt(t *testing.T) {
	path := keyFile(t, testSecret)
	for mode, want := range map[os.FileMode]bool{0o600: false, 0o400: false, 0o640: false, 0o644: true, 0o620: true, 0o602: true, 0o601: true} {
		must(t, os.Chmod(path, mode))
		if got, err := Exposed(path); err != nil || got != want {
			t.Errorf("mode %o: exposed %v, %v", mode, got, err)
		}
	}
	if _, err := Exposed("/no/such.key"); err == nil {
		t.Error("a missing file has permissions")
	}
}

func TestOptionsThatCannotWorkAreRefused(t *testing.T) {
	for says, o := range map[string]Options{
		"at least 16": {Secret: Secret("short")},
		"-1s":         {Secret: Secret(testSecret), Tolerance: -time.Second},
		"1.5s":        {Secret: Secret(testSecret), Tolerance: 1500 * time.Millisecond},
		"24h0m1s":     {Secret: Secret(testSecret), Tolerance: MaxTolerance + time.Second},
	} {
		if _, err := Wrap(nil, o); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%+v: %v; want %q", o, err, says)
		}
	}
}
