package server

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/node"
	"paxos/protocol"
)

const acceptHTML = "Accept: text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"

func TestOnlyBrowsersGetThePage(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Token: "secret"})
		code, header, body := f.call("GET", "/", "", acceptHTML)
		if code != 200 || header.Get("Content-Type") != "text/html; charset=utf-8" || !strings.Contains(body, "<title>Paxos list") {
			t.Errorf("a browser gets %d %v %.100s", code, header, body)
		}
		if policy := header.Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none';") || strings.Contains(policy, "unsafe") {
			t.Errorf("the page's policy is %q", policy)
		}
		if code, _, body := f.call("HEAD", "/", "", acceptHTML); code != 200 || body != "" {
			t.Errorf("HEAD: %d %q", code, body)
		}
		for _, other := range [][]string{{"GET", "Accept: */*"}, {"GET", "Accept: application/json"}, {"GET", "Accept: text/html;q=0, */*"}, {"POST", acceptHTML}} {
			if code, header, answer := f.call(other[0], "/", "", other[1], "Authorization: Bearer secret"); code != 404 {
				t.Errorf("%q gets %d %v %s", other, code, header, answer)
			}
		}
	})
}

func TestWithoutTheTokenReadinessNamesNoMember(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		engine := newFakeEngine()
		engine.Members = []node.Member{{ID: 1, Address: "127.0.0.1:5000", Voter: true}, {ID: 2, Address: "127.0.0.1:5001", Voter: true}}
		engine.SetStale(time.Hour)
		f := newTestServer(t, engine, Options{Token: "secret", PeerStatus: func() []PeerStatus { return []PeerStatus{{ID: 2, Address: "127.0.0.1:5001"}} }})
		for header, names := range map[string]bool{"Authorization: Bearer secret": true, "Authorization: Bearer wrong": false, acceptHTML: false} {
			for _, leader := range []protocol.NodeID{0, 1} { // without a leader, and behind one
				engine.SetLeader(leader)
				code, _, answer := f.call("GET", "/readyz", "", header)
				if code != 503 || strings.Contains(answer, "127.0.0.1:5001") != names {
					t.Errorf("%s, leader %d: %d %s", header, leader, code, answer)
				}
			}
		}
	})
}

// The socket is real, because the check of a page's host depends on the kind of the listener.
func TestPublicReadsOpenNothingElse(t *testing.T) {
	reads := []string{"/v1/list", "/v1/list/length", "/v1/list/{index}", "/v1/watch", "/v1/retention", "/v1/status", "/v1/members"}
	for _, public := range []bool{false, true} {
		f := newTestServer(t, newFakeEngine(), Options{Token: "secret", PublicReads: public})
		for _, rt := range routes {
			if rt.open {
				continue
			}
			// The unknown parameter ends each request that is admitted, also a watch.
			path := strings.Replace(rt.path, "{index}", "0", 1) + "?unknown=1"
			want := http.StatusUnauthorized
			if public && rt.method == "GET" && slices.Contains(reads, rt.path) {
				want = http.StatusBadRequest
			}
			if code, _, answer := f.call(rt.method, path, ""); code != want {
				t.Errorf("public reads %v: %s %s without a token: %d %s; want %d", public, rt.method, path, code, answer, want)
			}
			if code, _, answer := f.call(rt.method, path, "", "Host: rebound.example", "Sec-Fetch-Site: same-origin"); code != http.StatusUnauthorized {
				t.Errorf("public reads %v: %s %s from a page of an unknown host: %d %s", public, rt.method, path, code, answer)
			}
			if code, _, answer := f.call(rt.method, path, "", "Authorization: Bearer wrong"); code != http.StatusUnauthorized {
				t.Errorf("public reads %v: %s %s with a wrong token: %d %s", public, rt.method, path, code, answer)
			}
		}
	}
}
