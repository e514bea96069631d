package server

import (
	"strings"
	"testing"

	"paxos/internal/lab/testbed"
)

func TestPagesOfOtherOriginsReadResponsesOnlyWithAToken(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const preflight, token = "Access-Control-Request-Method: POST", "Authorization: Bearer secret"
		open, closed := Options{}, Options{Token: "secret", PublicReads: true}
		for _, c := range []struct {
			options         Options
			request, header string
			readable        bool
		}{
			{closed, "OPTIONS /v1/list", preflight, true},
			{closed, "GET /v1/list", token, true},
			{closed, "GET /v1/list", "Authorization: Bearer wrong", true}, // the page must learn that it is wrong
			{closed, "GET /v1/list", "Accept: */*", false},
			{closed, "GET /readyz", "Authorization: Bearer wrong", false},
			{closed, "OPTIONS /peer", preflight, false},
			{open, "OPTIONS /v1/list", preflight, false},
			{open, "GET /v1/list", token, false},
			{Options{AdminToken: "admin"}, "OPTIONS /v1/list", preflight, false},
			{Options{AdminToken: "admin"}, "GET /v1/list", token, false},
		} {
			method, path, _ := strings.Cut(c.request, " ")
			code, header, _ := newTestServer(t, newFakeEngine(), c.options).call(method, path, "", "Origin: http://tools.example", c.header)
			if readable := header.Get("Access-Control-Allow-Origin") == "*"; readable != c.readable {
				t.Errorf("%+v: status %d, %v", c, code, header)
			}
		}
	})
}
