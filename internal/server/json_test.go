package server

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"paxos/internal/lab/testbed"
	"paxos/protocol"
)

func TestBadBodiesSayWhatAndWhere(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		many := strings.TrimSuffix(strings.Repeat("0,", maxBatch+1), ",")
		for body, message := range map[string]string{
			``:                                "expected a JSON object at byte 0",
			` `:                               "expected a JSON object at byte 1",
			`null`:                            "expected a JSON object",
			`7`:                               "expected a JSON object",
			`[{"value": 1}]`:                  "expected a JSON object",
			`{`:                               "expected a field name at byte 1",
			`{}`:                              `either "value" or "values"`,
			`{,}`:                             "expected a field name at byte 1",
			`{value: 1}`:                      "expected a field name",
			`{'value': 1}`:                    "expected a field name",
			`{"value" 1}`:                     `expected a colon after "value" at byte 9`,
			`{"value": }`:                     `found '}', expected a JSON value at byte 10`,
			`{"value": 1,}`:                   "expected a field name at byte 12",
			`{"value": 1`:                     "expected a comma or the end of the object at byte 11",
			`{"value": 1 "seq": 1}`:           "expected a comma or the end of the object at byte 12",
			`{"value": 1} x`:                  "unexpected data after the object at byte 13",
			`{"value": 1}{}`:                  "unexpected data",
			"{\"value\": 1}\x00":              "unexpected data",
			"\xef\xbb\xbf{\"value\":1}":       "expected a JSON object",
			`{"value": {"a": 1.}}`:            "digits after the decimal point at byte 18",
			`{"value": 1, "atomic": 1}`:       "expected true or false at byte 23",
			`{"value": 1, "if_length": -1}`:   "at least 0",
			`{"value": 1, "if_length": 1.0}`:  "fractions and exponents are not allowed at byte 27",
			`{"value": 1, "if_length": null}`: "expected an integer",
			`{"value": 1, "if_length": 0, "atomic": false}`: "implies",
			`{"value": 01}`:                                          "leading zeros at byte 10",
			`{"value": "\ud800"}`:                                    "unpaired surrogate at byte 11",
			"{\"value\": \"\xff\"}":                                  "invalid UTF-8",
			`{"value": "abc}`:                                        "unterminated string at byte 15",
			`{"value": 1, "value": 1}`:                               `duplicate field "value" at byte 13`,
			`{"value": 1, "valu\u0065": 1}`:                          `duplicate field "value"`,
			`{"value": 1, "Value": 1}`:                               `unknown field "Value" at byte 13`,
			`{"value": 1, "": 1}`:                                    `unknown field ""`,
			`{"value": 1, "values": [1]}`:                            `either "value" or "values"`,
			`{"values": []}`:                                         "must not be empty",
			`{"values": 1}`:                                          "expected an array at byte 11",
			`{"values": [1 2]}`:                                      "expected a comma or the end of the array at byte 14",
			`{"values": [1,]}`:                                       "expected a JSON value",
			`{"values": [1`:                                          "the end of the array",
			`{"values": [` + many + `]}`:                             "the limit is 1024",
			`{"value": 1, "client": 1}`:                              "given together",
			`{"value": 1, "seq": 1}`:                                 "given together",
			`{"client": 1, "seq": 1}`:                                `either "value"`,
			`{"value": 1, "client": 0, "seq": 1}`:                    "at least 1",
			`{"value": 1, "client": 1, "seq": 0}`:                    "from 1 to",
			`{"value": 1, "client": -1, "seq": 1}`:                   "at least 1",
			`{"value": 1, "client": "1", "seq": 1}`:                  "expected an integer at byte 23",
			`{"value": 1, "client": 1, "seq": 18446744073709551615}`: "from 1 to",
			`{"value": 1, "client": 18446744073709551616, "seq": 1}`: "64-bit integer",
		} {
			f.fails("POST", "/v1/list", body, 400, "bad_request", "not_done", message)
		}
		for body, message := range map[string]string{
			``: "expected a JSON object", `{"nonce": 5}`: "expected a string at byte 10", `{"nonce": "00"}`: "32 hexadecimal digits",
			`{"nonce": "0000000000000000000000000000000g"}`: "32 hexadecimal digits", `{"x": 1}`: "unknown field",
		} {
			f.fails("POST", "/v1/sessions", body, 400, "bad_request", "not_done", message)
		}
		for body, message := range map[string]string{`{"to": -1}`: "from 0 to", `{"to": "x"}`: "expected an integer", `{"x": 1}`: "unknown field", ``: "object"} {
			f.fails("POST", "/v1/leader", body, 400, "bad_request", "not_done", message)
		}
		f.equal(f.get("/v1/list/length"), `{"length": 0, "applied": 1, "first": 0}`)
	})
}

func TestValuesHaveALengthLimit(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		text, digits := strings.Repeat("x", protocol.MaxPayload-2), strings.Repeat("9", protocol.MaxPayload)
		f.post("/v1/list", `{"values": ["`+text+`", `+digits+`]}`)
		f.equal(f.get("/v1/list/1"), `{"index": 1, "value": `+digits+`}`)
		f.fails("POST", "/v1/list", `{"value": "`+text+`x"}`, 413, "too_large", "not_done", "limited to 16384 bytes of JSON, this one has 16385")
		f.fails("POST", "/v1/list", `{"value": -`+digits+`}`, 413, "too_large", "not_done", "limited to 16384")
		f.fails("POST", "/proposer/client-request", `{"client_id": 1, "command_id": 1, "payload": 1`+digits+`}`, 413, "too_large", "not_done", "the limit is 16384 digits")
	})
}

// FuzzAppendBody checks that parseAppend accepts only JSON objects that encoding/json
// reads in the same way, and that it refuses all others with a failure.
func FuzzAppendBody(f *testing.F) {
	for _, body := range []string{`{"value":1}`, `{"values":["a",-0]}`, `{"client":1,"seq":2,"value":"\u0061"}`, `{"value":1}x`, `{"value":1,"value":2}`, `[`, ``, `{"value":1.5}`, `{"value":[-0]}`} {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		x := &exchange{s: &Server{limits: Limits{}.withDefaults()}, body: bytes.Clone(body)}
		req, err := x.parseAppend()
		if err != nil {
			var bad *failure
			if !errors.As(err, &bad) || bad.Outcome != notDone {
				t.Fatalf("%q: %v", body, err)
			}
			return
		}
		var want struct {
			Value  json.RawMessage
			Values []json.RawMessage
			Client uint64
			Seq    uint64
		}
		if err := json.Unmarshal(body, &want); err != nil {
			t.Fatalf("%q was accepted: %v", body, err)
		}
		if want.Value != nil {
			want.Values = append(want.Values, want.Value)
		}
		if len(want.Values) != len(x.payloads) || want.Client != uint64(req.session) || want.Seq != uint64(req.first) {
			t.Fatalf("%q: %d values, %+v; want %+v", body, len(x.payloads), req, want)
		}
		for i, p := range x.payloads {
			if !json.Valid(p) || len(p) > protocol.MaxPayload {
				t.Fatalf("%q: payload %q", body, p)
			}
			if a, b := meaning(p), meaning(want.Values[i]); a != b {
				t.Fatalf("%q: %s instead of %s", body, a, b)
			}
		}
	})
}

// meaning returns how encoding/json reads a text, without the sign of a leading zero: the integer -0 is stored as 0.
func meaning(text []byte) string {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		return err.Error()
	}
	return strings.ReplaceAll(fmt.Sprint(v), "-0", "0")
}

// FuzzOtherBodies checks that a body of any other request
// causes no panic, and is accepted only if it is valid JSON.
func FuzzOtherBodies(f *testing.F) {
	for _, body := range []string{`{"nonce":"000102030405060708090a0b0c0d0e0f"}`, `{"to":1}`, `{"add":"h:1","replace":2}`, `{"client_id":1,"command_id":1,"payload":-5}`} {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		x := &exchange{s: &Server{limits: Limits{}.withDefaults()}, body: bytes.Clone(body)}
		_, nonce := x.parseNonce()
		_, change := x.parseChange()
		old := x.parseClientRequest()
		for _, err := range []error{nonce, change, old} {
			var bad *failure
			if err == nil && !json.Valid(body) {
				t.Fatalf("%q was accepted", body)
			}
			if err != nil && !errors.As(err, &bad) {
				t.Fatalf("%q: %v", body, err)
			}
		}
	})
}
