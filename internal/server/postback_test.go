package server

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"paxos/internal/lab/testbed"
	"paxos/protocol"
)

func TestAValueThatWasReadCanBePostedBack(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		for _, value := range []string{
			`null`, `false`, `-0`, `-0.0`, `1.10`, `1E+400`, `-12345678901234567890123`, `""`, `[ ]`,
			`"\u0000\u001f\"\\\/\n<&>\u007f\u2028\ud83d\ude00\ufffd"`,
			`{"z": 1, "a": {"\u0061": [null]}, "z": 2}`,
			`{"value": 1, "index": 0}`,
			// At the limits, a value must not grow on its way through the server.
			strings.Repeat("[", 100) + strings.Repeat("]", 100),
			`"` + strings.Repeat("<", protocol.MaxPayload-2) + `"`,
			`"` + strings.Repeat("\u2028", (protocol.MaxPayload-2)/6) + `"`, // stored as an escape
		} {
			f := newTestServer(t, newFakeEngine(), Options{})
			f.post("/v1/list", `{"value": `+value+`}`)
			var entry struct{ Value json.RawMessage }
			must(t, json.Unmarshal([]byte(f.get("/v1/list/0")), &entry))
			f.post("/v1/list", fmt.Sprintf(`{"value": %s}`, entry.Value))
			for _, path := range []string{"/v1/list?limit=1", "/v1/list?at=0"} {
				var page struct{ Values json.RawMessage }
				must(t, json.Unmarshal([]byte(f.get(path)), &page))
				f.post("/v1/list", fmt.Sprintf(`{"values": %s}`, page.Values))
			}
			f.equal(f.get("/v1/list?format=ndjson")+"\n", strings.Repeat(string(entry.Value)+"\n", 4))
		}
	})
}

// The other fields of these responses would have no effect, although the client may expect one.
func TestOtherResponsesCannotBePostedBack(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		f.post("/v1/list", `{"value": 7}`)
		for _, c := range []struct{ get, post, field string }{
			{"/v1/list", "/v1/list", "from"},
			{"/v1/list?at=0", "/v1/list", "length"},
			{"/v1/list/0", "/v1/list", "index"},
			{"/v1/members", "/v1/members", "members"},
		} {
			f.fails("POST", c.post, f.get(c.get), 400, "bad_request", notDone, fmt.Sprintf("unknown field %q", c.field))
		}
		f.equal(f.get("/v1/list?format=ndjson"), "7")
	})
}
