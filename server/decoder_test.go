package server

import (
	"encoding/json"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"paxos/server/value"
)

var tinyLimits = Limits{ValueBytes: 20, BodyBytes: 40}

func decode(format bodyFormat, body string) (values []string, err error) {
	err = decoder{text: []byte(body), format: format, limits: &tinyLimits}.each(func(v []byte) error {
		values = append(values, string(v))
		return nil
	})
	return values, err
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
		used := allocated(func() { err = decoder{text: text, format: format, limits: &tinyLimits}.each(nil) })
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
		}
	})
}
