package config

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

// savedAs are the ways in which editors and systems save a text.
var savedAs = map[string]func(text string) string{
	"with a byte-order mark": func(text string) string { return "\uFEFF" + text },
	"in UTF-16": func(text string) string {
		var b strings.Builder
		for _, unit := range utf16.Encode([]rune("\uFEFF" + text)) {
			b.Write([]byte{byte(unit), byte(unit >> 8)})
		}
		return b.String()
	},
	"with CR LF":                     func(text string) string { return strings.ReplaceAll(text, "\n", "\r\n") },
	"with CR":                        func(text string) string { return strings.ReplaceAll(text, "\n", "\r") },
	"with trailing space":            func(text string) string { return strings.ReplaceAll(text, "\n", " \t\n") },
	"with empty lines":               func(text string) string { return "\n" + text + "\n\n \n" },
	"without the last line end":      func(text string) string { return strings.TrimSuffix(text, "\n") },
	"with a comment in Windows-1252": func(text string) string { return "# f\xFCr uns\n" + text },
	"with no-break spaces":           func(text string) string { return strings.ReplaceAll(text, "\n", "\u00A0\n") },
}

func TestFilesAreReadAsPeopleSaveThem(t *testing.T) {
	for how, save := range savedAs {
		if c, err := Parse("test.conf", strings.NewReader(save(fourGroups))); err != nil || c != usual() {
			t.Errorf("a config file %s: %+v, %v", how, c, err)
		}
		servers, err := parseServers(save("n1:5001\nn2\n"))
		if want := []string{"n1:5001", "n2:5000"}; err != nil || !slices.Equal(servers.Addresses(), want) {
			t.Errorf("a cluster file %s: %v, %v", how, servers, err)
		}
	}
}

func TestTheEarlyFormOfAClusterFileIsRead(t *testing.T) {
	for _, text := range []string{`{"nodes": ["localhost:5001", "n2"]}`, "\uFEFF\r\n{\r\n  \"nodes\": [\r\n    \"localhost:5001\",\r\n    \"n2\"\r\n  ]\r\n}\r\n"} {
		servers, err := parseServers(text)
		if want := []string{"localhost:5001", "n2:5000"}; err != nil || !slices.Equal(servers.Addresses(), want) {
			t.Errorf("%q: %v, %v", text, servers, err)
		}
	}
	for text, want := range map[string]string{
		`{"nodes": []}`:                    "cluster: no servers",
		"{\"nodes\": [\n\"n1\",\n\"n1\"]}": "cluster:3: n1:5000 is already listed at cluster:2",
		"{\"nodes\": [\n\"n1 2\"]}":        `cluster:2: "n1 2": expected one host or host:port`,
		`{"nodes": [5]}`:                   `cluster:1: expected one host or host:port per line, or {"nodes": ["host:port", ...]}`,
		`{"nodes": ["n1"`:                  "cluster:1: expected one host",
		`{"servers": ["n1"]}`:              "cluster:1: expected one host",
		`{"nodes": ["n1"], "port": 5000}`:  "cluster:1: expected one host",
		`{"nodes": ["n1"]} {`:              "cluster:1: expected one host",
	} {
		if servers, err := parseServers(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, error %v; want %q", text, servers, err, want)
		}
	}
}

func TestALegacyCodePageIsNamedWithFileAndLine(t *testing.T) {
	_, err := Parse("test.conf", strings.NewReader(fourGroups+"cluster gr\xFCn\n"))
	if err == nil || !strings.Contains(err.Error(), "test.conf:5: not UTF-8 (byte 0xFC), but perhaps a legacy encoding like Windows-1252") {
		t.Errorf("a config file: %v", err)
	}
	if _, err := parseServers("n1\ngr\xFCn"); err == nil || !strings.Contains(err.Error(), "cluster:2: not UTF-8 (byte 0xFC), but perhaps a legacy encoding like Windows-1252") {
		t.Errorf("a cluster file: %v", err)
	}
}

func TestFilesInOtherWideEncodingsAreRefusedAtTheirFirstLine(t *testing.T) {
	for name, c := range map[string]struct{ mark, before, after string }{
		"UTF-16LE without a mark": {after: "\x00"},
		"UTF-16BE without a mark": {before: "\x00"},
		"UTF-32LE":                {mark: "\xFF\xFE\x00\x00", after: "\x00\x00\x00"},
		"UTF-32BE":                {mark: "\x00\x00\xFE\xFF", before: "\x00\x00\x00"},
	} {
		save := func(text string) string {
			return c.mark + c.before + strings.Join(strings.Split(text, ""), c.after+c.before) + c.after
		}
		refusal := regexp.MustCompile(`^(test.conf|cluster):1: .*(expected|save the file as UTF-8)`)
		for _, text := range []string{strings.TrimSpace(fourGroups), `{"n": "3"}`} {
			if _, err := Parse("test.conf", strings.NewReader(save(text))); err == nil || !refusal.MatchString(err.Error()) {
				t.Errorf("%q in %s: %v", text, name, err)
			}
		}
		for _, text := range []string{"n1\nn2\n", "n1:5001", `{"nodes": ["n1"]}`} {
			if _, err := parseServers(save(text)); err == nil || !refusal.MatchString(err.Error()) {
				t.Errorf("%q in %s: %v", text, name, err)
			}
		}
	}
}
