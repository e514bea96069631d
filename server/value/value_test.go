package value

import (
	"bytes"
	"encoding/json"
	"io"
	"math/big"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// canonicalOf is the reference model: encoding/json without HTML escaping.
func canonicalOf(t testing.TB, v any) string {
	t.Helper()
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		t.Fatal(err)
	}
	return strings.TrimSuffix(b.String(), "\n")
}

func TestEveryTextOfAValueGivesTheSameBytes(t *testing.T) {
	for text, want := range map[string]string{
		`0`: `0`, `-0`: `0`, `7`: `7`, `-7`: `-7`,
		`123456789012345678901234567890`:  `123456789012345678901234567890`,
		`-123456789012345678901234567890`: `-123456789012345678901234567890`,
		`""`:                              `""`,
		`"a"`:                             `"a"`,
		`"\u0061"`:                        `"a"`,
		`"\/<&>"`:                         `"/<&>"`,
		`"\u00e9"`:                        `"é"`,
		`"\uD83D\uDE00"`:                  `"😀"`,
		`"😀"`:                             `"😀"`,
		`"\u0022\u005c"`:                  `"\"\\"`,
		`"\b\f\n\r\t\u0008"`:              `"\b\f\n\r\t\b"`,
		`"\u0001\u001F\u007f"`:            `"\u0001\u001f` + "\x7f" + `"`,
		"\"\u2028\"":                      `"\u2028"`,
		`"\u2029"`:                        `"\u2029"`,
		`"\ufffd"`:                        `"` + "\ufffd" + `"`,
		"\t\r\n 5 \n":                     `5`,
		`"a\u0000b"`:                      `"a\u0000b"`,
		"\"plain \u2028 \\n x\"":          `"plain \u2028 \n x"`,
	} {
		v, err := Parse(text)
		if err != nil || v.String() != want {
			t.Errorf("%s gives %s (%v), want %s", text, v, err, want)
		}
	}
}

func TestWhatIsNoValueReportsWhyAndWhere(t *testing.T) {
	for text, want := range map[string]string{
		``:                         "expected a value, found the end of the text at byte 0",
		`  `:                       "expected a value, found the end of the text at byte 2",
		`-`:                        "expected digits after the minus sign at byte 1",
		`01`:                       "leading zeros at byte 0",
		`-01`:                      "leading zeros at byte 1",
		`00`:                       "leading zeros at byte 0",
		`+1`:                       `found '+', expected a JSON value at byte 0`,
		`1 2`:                      "unexpected data after the value at byte 2",
		`1x`:                       "unexpected data after the value at byte 1",
		`1.`:                       "digits after the decimal point at byte 2",
		`1e+`:                      "digits in the exponent at byte 3",
		`tru`:                      "found 't'",
		`[1 2]`:                    "expected a comma or ']' at byte 3",
		`[1,]`:                     "found ']', expected a JSON value at byte 3",
		`{"a" 1}`:                  "expected a colon at byte 5",
		`{"a":1,}`:                 "expected a field name at byte 7",
		`{"a":["\ud800"]}`:         "unpaired surrogate at byte 7",
		`[[`:                       "found the end of the text at byte 2",
		strings.Repeat("[", 1<<20): "nested more than 100 deep at byte 100",
		`NaN`:                      "found 'N'",
		`"`:                        "unterminated string at byte 1",
		`"abc`:                     "unterminated string at byte 4",
		`"\n`:                      "unterminated string",
		`"\`:                       "unterminated escape",
		`"\x"`:                     `unknown escape \x at byte 1`,
		`"\u12"`:                   "four hexadecimal digits after \\u at byte 1",
		`"\u12g4"`:                 "four hexadecimal digits after \\u at byte 1",
		`"\u+123"`:                 "four hexadecimal digits after \\u at byte 1",
		`"\ud800"`:                 "unpaired surrogate at byte 1",
		`"\udc00"`:                 "unpaired surrogate",
		`"\ud800\ud800"`:           "unpaired surrogate",
		`"\ud800x"`:                "unpaired surrogate",
		"\"a\xff\"":                "invalid UTF-8 in a string at byte 2",
		"\"\\n\xed\xa0\"":          "invalid UTF-8 in a string at byte 3",
		"\"a\nb\"":                 "unescaped control character 0x0a in a string at byte 2",
		"\"\\t\x00\"":              "control character",
		`"a" "b"`:                  "unexpected data after the value at byte 4",
	} {
		v, err := Parse(text)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q gives %s, %v; want %q", text, v, err, want)
		}
	}
}

func TestValuesComeBackAsTheyWere(t *testing.T) {
	huge, _ := new(big.Int).SetString("-98765432109876543210987654321", 10)
	if n, ok := BigInt(huge).BigInt(); !ok || n.Cmp(huge) != 0 {
		t.Errorf("%v came back as %v", huge, n)
	}
	if _, ok := BigInt(huge).Int64(); ok {
		t.Error("a huge integer fits 64 bits")
	}
	if n, ok := Int(-5).Int64(); !ok || n != -5 {
		t.Errorf("-5 came back as %d", n)
	}
	if s, ok := String("a\"\n😀").Text(); !ok || s != "a\"\n😀" {
		t.Errorf("the string came back as %q", s)
	}
	if _, ok := String("7").BigInt(); ok {
		t.Error("the string \"7\" is an integer")
	}
	if _, ok := Int(7).Text(); ok || Int(7).IsString() {
		t.Error("the integer 7 is a string")
	}
	if String("a\xffb") != String("a\ufffdb") {
		t.Error("broken UTF-8 did not become U+FFFD")
	}
}

func TestEqualValuesAreEqual(t *testing.T) {
	var unset Value
	minus, _ := Parse("-0")
	a, _ := Parse(`"\u0061"`)
	if unset != Int(0) || minus != unset || BigInt(nil) != unset || a != String("a") || Int(1) == Int(2) {
		t.Error("== does not report whether values are equal")
	}
}

func TestValuesAreJSON(t *testing.T) {
	in := `[1,-0,"x","\u003c"]`
	var values []Value
	if err := json.Unmarshal([]byte(in), &values); err != nil {
		t.Fatal(err)
	}
	out, err := json.Marshal(map[string]Value{"a": values[3], "b": {}})
	if err != nil || string(out) != `{"a":"\u003c","b":0}` {
		t.Errorf("gives %s, %v", out, err)
	}
	for _, bad := range []string{`[["\ud800"]]`, `["\ud800"]`} {
		if json.Unmarshal([]byte(bad), &values) == nil {
			t.Errorf("%s was accepted", bad)
		}
	}
}

func TestOnlyCanonicalTextIsAPayload(t *testing.T) {
	for _, text := range []string{`-0`, ` 1`, `"\u0061"`, `1 `, `x`} {
		if v, err := FromPayload([]byte(text)); err == nil {
			t.Errorf("%q was accepted as %s", text, v)
		}
	}
	if v, err := FromPayload(Int(12).Payload()); err != nil || v != Int(12) {
		t.Errorf("12 came back as %s, %v", v, err)
	}
}

func TestScanCopiesNothingThatIsCanonical(t *testing.T) {
	for _, text := range []string{`12345,`, `"some text é"}`, `"\"\\\b\f\n\r\t",`, `{"a":[1.50,{},"\n"],"b":null} `} {
		in := []byte(text)
		canonical, n, err := Scan(in)
		if err != nil || n != len(text)-1 || &canonical[0] != &in[0] {
			t.Errorf("%s: %s, %d bytes, %v: a copy", text, canonical, n, err)
		}
		if got := testing.AllocsPerRun(100, func() { _, _, _ = Scan(in) }); got != 0 {
			t.Errorf("%s: %v allocations", text, got)
		}
	}
}

// FuzzScan compares Scan with encoding/json. Text that Scan accepts must be
// JSON with the same meaning, written as encoding/json writes it. Text that it
// refuses is not JSON, or would not be restored unchanged.
func FuzzScan(f *testing.F) {
	for _, text := range []string{`0`, `-0`, `12x`, `"a\u0061\n"`, `"\ud83d\ude00"`, `"\ud800"`, "\"\xff\"", "\"\u2028\"", `1e5`, `[`, `{ "b": [1.50, -0, null], "a": {"\u0061": true} }`, `"\u007f"`} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		canonical, n, err := Scan(text)
		if err != nil {
			if at := err.(*Error).At; at < 0 || at > len(text) {
				t.Fatalf("%q: error at byte %d", text, at)
			}
			return
		}
		if !json.Valid(text[:n]) || !utf8.Valid(canonical) {
			t.Fatalf("%q was accepted, but is not JSON", text[:n])
		}
		was, is := tokensOf(t, text[:n]), tokensOf(t, canonical)
		if !slices.Equal(was, is) {
			t.Fatalf("%q became %s", text[:n], canonical)
		}
		if s, ok := was[0].(string); ok && canonicalOf(t, s) != string(canonical) {
			t.Fatalf("%q became %s, encoding/json writes %s", text[:n], canonical, canonicalOf(t, s))
		}
		if again, m, err := Scan(canonical); err != nil || m != len(canonical) || !bytes.Equal(again, canonical) {
			t.Fatalf("%q is not canonical: %q, %v", canonical, again, err)
		}
		if bytes.ContainsAny(canonical, "\r\n") {
			t.Fatalf("%q has a line break", canonical)
		}
	})
}

// tokensOf returns the tokens of a JSON text. Numbers keep their digits.
func tokensOf(t *testing.T, text []byte) (tokens []json.Token) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	for {
		token, err := d.Token()
		switch {
		case err == io.EOF:
			return tokens
		case err != nil:
			t.Fatalf("%q: %v", text, err)
		case token == json.Number("-0"):
			token = json.Number("0")
		}
		tokens = append(tokens, token)
	}
}

func TestAValueKeepsItsDigitsAndTheOrderOfItsFieldsOnOneLine(t *testing.T) {
	deepest := strings.Repeat("[", MaxDepth) + strings.Repeat("]", MaxDepth)
	for text, want := range map[string]string{
		"{\r\n  \"z\": 1.10,\n\t\"a\": [ 1E400, -0.0, null ],\n \"z\": \"a \\n\"\n}": `{"z":1.10,"a":[1E400,-0.0,null],"z":"a \n"}`,
		`[1,-0,"\n\/ and \u0061 more",{"\u0062":2},3]`:                               `[1,0,"\n/ and a more",{"b":2},3]`,
		`0.1000000000000000000000000000001`:                                          `0.1000000000000000000000000000001`,
		` null `:                                                                     `null`, `false`: `false`, `{ }`: `{}`, deepest: deepest,
	} {
		v, err := Parse(text)
		if err != nil || v.String() != want {
			t.Errorf("%q gives %s, %v; want %s", text, v, err, want)
		}
		if _, isInteger := v.BigInt(); isInteger || v.IsString() {
			t.Errorf("%s is taken for an integer or a string", v)
		}
	}
}

// Go strings must be written as encoding/json writes them, and be restored unchanged.
func FuzzStringIsAsEncodingJSONWritesIt(f *testing.F) {
	f.Add("plain")
	f.Add("a\"\\\b\f\n\r\t\x00\x1f\x7f<>&\u2028\u2029😀é\xff")
	f.Fuzz(func(t *testing.T, s string) {
		if got, want := String(s).String(), canonicalOf(t, strings.ToValidUTF8(s, "\ufffd")); got != want && utf8.ValidString(s) {
			t.Fatalf("%q: %s, encoding/json writes %s", s, got, want)
		}
		if got := Bytes([]byte(s)); got != String(s) {
			t.Fatalf("%q: %s as bytes, %s as a string", s, got, String(s))
		}
		v, err := Parse(String(s).String())
		if back, ok := v.Text(); err != nil || !ok || utf8.ValidString(s) && back != s {
			t.Fatalf("%q came back as %q, %v", s, back, err)
		}
	})
}
