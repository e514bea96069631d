package server

import (
	"encoding/json"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"paxos/internal/sys/input"
	"paxos/server/value"
)

var tinyLimits = Limits{ValueBytes: 20, BodyBytes: 40}

func decode(format bodyFormat, body string) (values []string, err error) {
	values, _, err = decodeWith(decoder{text: []byte(body), format: format, keep: keepNone})
	return values, err
}

func decodeWith(d decoder) (values []string, changed int, err error) {
	d.limits = &tinyLimits
	changed, err = d.each(func(v []byte) error {
		values = append(values, string(v))
		return nil
	})
	return values, changed, err
}

var decoderCases = []struct {
	format  bodyFormat
	body    string
	values  string
	failure string // its beginning
}{
	{format: formatText},
	{format: formatText, body: "\ufeffa\r\n\n 7\t\n\"b\"\rc", values: `"a" "" " 7\t" "\"b\"\rc"`},
	{format: formatText, body: "123456789012345678\n", values: `"123456789012345678"`},
	{format: formatText, body: "a\n1234567890123456789", failure: "too_large: line 2,"},
	{format: formatText, body: "\x00\x00\x00\x00", failure: "too_large: line 1,"},
	{format: formatText, body: "a\n\ncaf\xe9\nb", failure: "bad_request: line 3,"},
	{format: formatText, body: "\xff\xfea\x00", failure: "bad_request: line 1,"},
	{format: formatNDJSON, body: " \r\n\n"},
	{format: formatNDJSON, body: "\ufeff{\"value\": -0} \r\n\n [1, 2]\nnull", values: `{"value":0} [1,2] null`},
	{format: formatNDJSON, body: "1\n\n2 3\n4", failure: "bad_request: line 3, column 3: unexpected data"},
	{format: formatNDJSON, body: "1\n[2,\n3]", failure: "bad_request: line 2, column 4:"},
	{format: formatNDJSON, body: "1\n\x00\n2", failure: "bad_request: line 2, column 1:"},
	{format: formatNDJSON, body: "\"\xe9\"", failure: "bad_request: line 1, column 2: invalid UTF-8"},
	{format: formatJSON, body: "[]"},
	{format: formatJSON, body: "\ufeff [1,\r\n[2, 3], {}]\n", values: `1 [2,3] {}`},
	{format: formatJSON, body: "{\n\"values\": [1]}", values: `{"values":[1]}`},
	{format: formatJSON, failure: "bad_request: line 1, column 1: expected a value"},
	{format: formatJSON, body: "[1,\n2", failure: "bad_request: line 2, column 2:"},
	{format: formatJSON, body: "[1,]", failure: "bad_request: line 1, column 4:"},
	{format: formatJSON, body: "{}\n{}", failure: "bad_request: line 2, column 1: unexpected data after the value; for a value on each line"},
	{format: formatJSON, body: "[1, " + strings.Repeat("1", 99) + "]", failure: "too_large: line 1, column 5:"},
	{format: formatJSON, body: `"` + strings.Repeat(`\ud83d\ude00`, 9) + `"`, failure: "too_large: line 1, column 1:"},
}

func TestTheDecoderFindsTheValuesOrNamesTheLine(t *testing.T) {
	for _, c := range decoderCases {
		values, err := decode(c.format, c.body)
		if c.failure == "" && (err != nil || strings.Join(values, " ") != c.values) {
			t.Errorf("%s %q: %v, %v; want %s", c.format, c.body, values, err, c.values)
		}
		if c.failure != "" && (err == nil || !strings.HasPrefix(err.Error(), c.failure)) {
			t.Errorf("%s %q: %v; want %s", c.format, c.body, err, c.failure)
		}
	}
}

func TestALenientDecoderKeepsWhatCannotBeAValue(t *testing.T) {
	for _, c := range []struct {
		format       bodyFormat
		body, values string
		changed      int
	}{
		{formatText, "a\ncaf\xe9\r\n\nb", `"a" "caf\\xe9" "" "b"`, 1},
		{formatText, "1234567890123456789\n\x00\x00\x00\x00", `"123456789012345678" "9" "\u0000\u0000\u0000" "\u0000"`, 2},
		{formatNDJSON, "1\n 2 3\n\n# no\n[4,\n5", `1 " 2 3" "# no" "[4," 5`, 3},
		{formatJSON, "[1, \"\xe9]\\\"\" ,2]", `1 "\"\\xe9]\\\"\"" 2`, 1},
		{formatJSON, `[{"a": ["\ud83d"]},123456789012345678901]`, `"{\"a\": [\"\\ud83d" "\"]}" "123456789012345678" "901"`, 2},
		{formatJSON, " \"\xe9\"\n", `"\"\\xe9\""`, 1},
	} {
		values, changed, err := decodeWith(decoder{text: []byte(c.body), format: c.format, keep: keepAll})
		if got := strings.Join(values, " "); err != nil || got != c.values || changed != c.changed {
			t.Errorf("%s %q: %s, %d changed, %v; want %s, %d", c.format, c.body, got, changed, err, c.values, c.changed)
		}
	}
}

func TestByDefaultOnlyAWellFormedLineAmongOthersIsKept(t *testing.T) {
	long := strings.Repeat("1", 21)
	for _, c := range []struct {
		format     bodyFormat
		body, want string // the values, or the beginning of the failure
	}{
		{formatText, "a\ncaf\xe9", `"a" "caf\\xe9"`},
		{formatText, long + "\n\n", `"111111111111111111" "111" ""`},
		{formatText, "caf\xe9\r\n", "bad_request: line 1,"},
		{formatText, long, "too_large: line 1,"},
		{formatText, "\xff\xfea\x00\n\x00b\x00\n\x00", "bad_request: line 1, column 1:"},
		{formatText, "\xfe\xff\x00a\x00\n\x00b\x00\n", "bad_request: line 1, column 1:"},
		{formatNDJSON, "[\"\xe9\"]\n2", `"[\"\\xe9\"]" 2`},
		{formatNDJSON, "1\n\"\\ud83d\"", `1 "\"\\ud83d\""`},
		{formatNDJSON, "1\n" + long, `1 "111111111111111111" "111"`},
		{formatNDJSON, "\ufeff\n" + long + "\n \r\n", "too_large: line 2,"},
		{formatNDJSON, "1\n[2,\n3]", "bad_request: line 2, column 4:"},
		{formatNDJSON, "1\n2 3", "bad_request: line 2, column 3: unexpected data"},
		{formatNDJSON, "1\n[\"\xe9\" 2]", "bad_request: line 2, column 6: malformed JSON"},
		{formatNDJSON, "1\n" + long + "}", "bad_request: line 2, column 22: malformed JSON"},
		{formatJSON, "[1,\n\"\xe9\"]", "bad_request: line 2, column 2:"},
		{formatJSON, "[1,\n" + long + "]", "too_large: line 2,"},
	} {
		values, changed, err := decodeWith(decoder{text: []byte(c.body), format: c.format, keep: keepLines})
		if got := strings.Join(values, " "); err == nil && (got != c.want || changed != 1) || err != nil && !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s %q: %s, %d changed, %v; want %s", c.format, c.body, got, changed, err, c.want)
		}
	}
}

func TestAMalformedArrayIsABadRequestWhateverItsElementsAre(t *testing.T) {
	long := strings.Repeat("1", 99)
	for body, place := range map[string]string{
		"[" + long:            "column 100:",
		"[" + long + ",\nx]":  "line 2, column 1:",
		"[\"\xe9\", 1 2]":     "column 9:",
		"[\"a\tb\"]":          "column 4: unescaped control",
		"[\"\xe9\"]\n[\"b\"]": "line 2, column 1:",
	} {
		for _, keep := range []leniency{keepNone, keepLines, keepAll} {
			_, _, err := decodeWith(decoder{text: []byte(body), format: formatJSON, keep: keep})
			if text := fmt.Sprint(err); !strings.HasPrefix(text, "bad_request") || !strings.Contains(text, place) || strings.Contains(text, "lenient") {
				t.Errorf("%q: %v; want %s", body, err, place)
			}
		}
	}
}

// allocated returns the bytes that the process allocates during a call.
func allocated(call func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	call()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestAHugeValueIsRefusedWithoutACopy(t *testing.T) {
	text := []byte(`{"a":"` + strings.Repeat("x", maxBulkBytes) + `"}`)
	for _, format := range bodyFormats {
		var err error
		used := allocated(func() { _, err = decoder{text: text, format: format, limits: &tinyLimits}.each(nil) })
		if used > maxBulkBytes/2 || err == nil || failureOf(err).Code != "too_large" {
			t.Errorf("%s: %v, after allocating %d bytes", format, err, used)
		}
	}
}

// referenceDecode splits a body with the standard library.
func referenceDecode(format bodyFormat, body string) (values []string, ok bool) {
	const space = " \t\r\n"
	body = strings.TrimPrefix(body, "\ufeff")
	var texts []json.RawMessage
	switch {
	case !utf8.ValidString(body):
		return nil, false
	case format != formatJSON:
		for line := range strings.Lines(body) {
			if format == formatText {
				line = value.String(strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r")).String()
			}
			if line = strings.Trim(line, space); line != "" {
				texts = append(texts, []byte(line))
			}
		}
	case !strings.HasPrefix(strings.Trim(body, space), "["):
		texts = append(texts, []byte(strings.Trim(body, space)))
	case json.Unmarshal([]byte(body), &texts) != nil:
		return nil, false
	}
	for _, text := range texts {
		v, err := value.Parse(string(text))
		if err != nil || len(text) > tinyLimits.BodyBytes || len(v.String()) > tinyLimits.ValueBytes {
			return nil, false
		}
		values = append(values, v.String())
	}
	return values, true
}

func FuzzDecoder(f *testing.F) {
	for _, c := range decoderCases {
		f.Add(c.body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		for _, format := range bodyFormats {
			got, err := decode(format, body)
			want, ok := referenceDecode(format, body)
			if ok != (err == nil) || ok && !slices.Equal(got, want) {
				t.Fatalf("%s %q: %q, %v; want %q, %t", format, body, got, err, want, ok)
			}
			if !ok && !strings.HasPrefix(failureOf(err).Message, "line ") {
				t.Fatalf("%s %q: %v names no line", format, body, err)
			}
			kept, changed, keptErr := decodeWith(decoder{text: []byte(body), format: format, keep: keepAll})
			if wantKept, wellFormed := referenceKeep(format, body); wellFormed != (keptErr == nil) || wellFormed && !slices.Equal(kept, wantKept) {
				t.Fatalf("lenient %s %q: %q, %v; want %q, %t", format, body, kept, keptErr, wantKept, wellFormed)
			}
			if keptErr == nil && (ok != (changed == 0) || !ok && !strings.Contains(err.Error(), "?lenient=true")) {
				t.Fatalf("%s %q: %d changed; without leniency: %v", format, body, changed, err)
			}
			byDefault, counted, err := decodeWith(decoder{text: []byte(body), format: format, keep: keepLines})
			if (ok || keptByDefault(format, body)) != (err == nil) || err == nil && (!slices.Equal(byDefault, kept) || counted != changed) {
				t.Fatalf("default %s %q: %q, %d changed, %v", format, body, byDefault, counted, err)
			}
		}
	})
}

// keptByDefault reports whether a body has several lines, none of which is broken JSON, and is not UTF-16.
func keptByDefault(format bodyFormat, body string) bool {
	body = strings.TrimPrefix(body, "\ufeff")
	if strings.HasPrefix(body, "\xff\xfe") || strings.HasPrefix(body, "\xfe\xff") {
		return false
	}
	lines := slices.Collect(strings.Lines(body))
	if format != formatNDJSON {
		return format == formatText && len(lines) > 1
	}
	lines = slices.DeleteFunc(lines, func(line string) bool { return strings.Trim(line, " \t\r\n") == "" })
	return len(lines) > 1 && !slices.ContainsFunc(lines, func(line string) bool { return !json.Valid([]byte(line)) })
}

// referenceKeep is referenceDecode for a lenient decoder. It decodes each line or element by itself.
func referenceKeep(format bodyFormat, body string) (values []string, wellFormed bool) {
	body = strings.TrimPrefix(body, "\ufeff")
	keep := func(format bodyFormat, framed, text string) {
		if found, ok := referenceDecode(format, "\ufeff"+framed); ok {
			values = append(values, found...)
			return
		}
		for rest := []byte(text); len(rest) > 0; {
			var piece value.Value
			piece, rest = input.CutLenient(rest, tinyLimits.ValueBytes)
			values = append(values, piece.String())
		}
	}
	if format != formatJSON {
		for line := range strings.Lines(body) {
			keep(format, line, strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r"))
		}
		return values, true
	}
	body = strings.Trim(body, " \t\r\n")
	elements := []json.RawMessage{[]byte(body)}
	if !json.Valid([]byte(body)) || body[0] == '[' && json.Unmarshal([]byte(body), &elements) != nil {
		return nil, false
	}
	for _, e := range elements {
		keep(formatJSON, "["+string(e)+"]", string(e))
	}
	return values, true
}
