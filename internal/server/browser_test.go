package server

import (
	"net/http"
	"testing"

	"paxos/internal/lab/testbed"
)

// Requests that a web page can make its user's browser send must change nothing, at any endpoint.
func TestWebPagesChangeNothing(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		bodies := map[string]string{
			"/proposer/client-request": `{"client_id": 1, "command_id": 1, "payload": 7}`,
			"/v1/list":                 `{"value": 7}`,
			"/v1/values":               "a line",
			"/v1/sessions":             `{}`,
			"/v1/members":              `{"remove": 2}`,
			"/v1/trim":                 `{"before": 0}`,
			"/v1/retention":            `{"max_entries": 1}`,
			"/v1/leader":               `{}`,
		}
		for _, rt := range routes {
			if rt.method == http.MethodGet {
				continue
			}
			if bodies[rt.path] == "" {
				t.Errorf("%s %s is not tested", rt.method, rt.path)
			}
			code, header, answer := f.call(rt.method, rt.path, bodies[rt.path],
				"Content-Type: text/plain", "Accept-Language: en", "Origin: http://page.example")
			checkFailure(t, rt.path, code, header, answer, 403, "forbidden", notDone, "token")
		}
		f.equal(f.get("/v1/list/length"), `{"length": 0, "applied": 1, "first": 0}`)
	})
}

// Old clients send any Content-Type, or none.
func TestTheOldClientSendsAnyContentType(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		for _, header := range []string{"X-None: 1", "Content-Type: application/json", "Content-Type: text/plain", "Content-Type: application/x-www-form-urlencoded"} {
			if code, _, answer := f.call("POST", "/proposer/client-request", `{"client_id": 1, "command_id": 1, "payload": 7}`, header); code != 200 {
				t.Errorf("%s: %d %s", header, code, answer)
			}
		}
	})
}

// A page that sends the token was given it.
func TestWithATokenPagesMayDoEverything(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Token: "secret"})
		page := []string{"Accept-Language: en", "Origin: http://tools.example", "Content-Type: text/plain"}
		code, header, answer := f.call("POST", "/v1/list", `{"value": 7}`, page...)
		checkFailure(t, "without the token", code, header, answer, 401, "unauthorized", notDone, "token")
		if code, _, answer := f.call("POST", "/v1/list", `{"value": 7}`, append(page, "Authorization: Bearer secret")...); code != 200 {
			t.Errorf("with the token: %d %s", code, answer)
		}
	})
}

// A page whose name resolves to the server's address must not read a list that only the user's network reaches.
func TestOnlyPublicReadsTakeAnUnknownNameFromABrowser(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			address string
			options Options
			want    int
		}{
			{"192.0.2.1:0", Options{}, 403},
			{"192.0.2.1:0", Options{AdminToken: "secret"}, 403},
			{"192.0.2.1:0", Options{Token: "secret", PublicReads: true}, 200},
			{"127.0.0.1:0", Options{Token: "secret", PublicReads: true}, 401},
		} {
			c.options.Engine = newFakeEngine()
			f := serveAt(t, c.address, c.options)
			if code, _, answer := f.call("GET", "/v1/list", "", "Accept-Language: en", "Host: page.example"); code != c.want {
				t.Errorf("%+v: %d %s", c, code, answer)
			}
		}
	})
}
