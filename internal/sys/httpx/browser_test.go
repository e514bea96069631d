package httpx

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

// request is one to a server at an address of this host.
func request(method, host string, local net.IP, headers ...string) *http.Request {
	r := httptest.NewRequest(method, "/v1/list", nil)
	r.Host = host
	for _, h := range headers {
		name, text, _ := strings.Cut(h, ": ")
		r.Header.Set(name, text)
	}
	return r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: local, Port: 5000}))
}

var (
	loopback = net.IPv4(127, 0, 0, 1)
	outside  = net.IPv4(192, 0, 2, 7)
	guard    = NewBrowserGuard(func() []string { return []string{"n1.example:5000", "[2001:db8::7]:5000"} })
)

const (
	language = "Accept-Language: en"
	form     = "Content-Type: text/plain"
)

func TestPagesOfOthersAreRefused(t *testing.T) {
	for _, c := range []struct {
		what    string
		request *http.Request
		remedy  string
	}{
		{"another site", request("POST", "127.0.0.1:5000", loopback, language, form, "Origin: http://page.example", "Sec-Fetch-Site: cross-site", "Sec-Fetch-Mode: no-cors"), "token"},
		{"another site, over plain HTTP to another host", request("POST", "192.0.2.7:5000", outside, language, form, "Origin: http://page.example"), "token"},
		{"another port of this host", request("POST", "localhost:5000", loopback, language, "Origin: http://localhost:3000", "Sec-Fetch-Site: same-site", "Sec-Fetch-Mode: cors"), "token"},
		{"a file, or a sandboxed frame", request("POST", "127.0.0.1:5000", loopback, language, "Origin: null"), "token"},
		{"a name that resolves to loopback", request("POST", "page.example:5000", loopback, language, "Content-Type: application/json", "Origin: http://page.example:5000"), "IP address"},
		{"a name that resolves to an address of the network", request("POST", "page.example:5000", outside, language, "Origin: http://page.example:5000"), "IP address"},
		{"a name that looks like one of ours", request("POST", "n1.example.page.example:5000", loopback, language, "Origin: http://n1.example.page.example:5000"), "IP address"},
		{"a name that resolves to loopback, reading", request("GET", "page.example:5000", loopback, language), "IP address"},
		{"a name that resolves to the network, reading", request("GET", "page.example:5000", outside, language), "IP address"},
		{"the same, with a header that the page has emptied", request("GET", "page.example:5000", loopback, "Accept-Language: "), "IP address"},
		{"an old browser's form", request("POST", "127.0.0.1:5000", loopback, language, form), "application/json"},
		{"an old browser's form without a type", request("POST", "127.0.0.1:5000", loopback, language), "application/json"},
	} {
		if err := guard.Check(c.request); err == nil || !strings.Contains(err.Error(), c.remedy) {
			t.Errorf("%s: %v; want a refusal with %q", c.what, err, c.remedy)
		}
	}
}

func TestEverythingElseIsAllowed(t *testing.T) {
	machine, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for what, r := range map[string]*http.Request{
		"the old client":                         request("POST", "127.0.0.1:5000", loopback, "Content-Type: application/json"),
		"the old client without a type":          request("POST", "page.example:5000", loopback),
		"curl -d":                                request("POST", "page.example:5000", loopback, "Content-Type: application/x-www-form-urlencoded"),
		"a program that sends text":              request("POST", "page.example:5000", outside, form),
		"fetch of Node.js":                       request("POST", "page.example:5000", loopback, "Accept-Language: *", "Sec-Fetch-Mode: cors", "Content-Type: text/plain;charset=UTF-8"),
		"HTTP/1.0 without a host":                request("POST", "", loopback),
		"a page behind an HTTPS proxy":           request("POST", "tools.example", loopback, language, "Origin: https://tools.example", "Sec-Fetch-Site: same-origin", "Sec-Fetch-Mode: cors"),
		"a page behind a proxy that sets Host":   request("POST", "127.0.0.1:5000", loopback, language, "Origin: https://tools.example", "Sec-Fetch-Site: same-origin", "Sec-Fetch-Mode: cors"),
		"a page at a name of the cluster file":   request("POST", "N1.example.:5000", outside, language, "Origin: http://N1.example.:5000"),
		"a page at the name of a container":      request("POST", "list-1:5000", outside, language, "Origin: http://list-1:5000"),
		"a page at the name of the machine":      request("POST", machine, outside, language, "Origin: http://"+machine),
		"a page at an IPv6 address":              request("POST", "[::1]:5000", net.IPv6loopback, language, "Origin: http://[::1]:5000"),
		"a browser that reads over the network":  request("GET", "n1.example:9100", outside, language),
		"a browser that reads on this host":      request("GET", "localhost:9100", loopback, language),
		"an old browser that sends JSON":         request("POST", "127.0.0.1:5000", loopback, language, "Content-Type: application/json; charset=utf-8"),
		"Prometheus, by any name, over loopback": request("GET", "monitoring.example:9100", loopback, "Accept: text/plain"),
	} {
		if err := guard.Check(r); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestAPublicReadIsCheckedOnlyOnLoopback(t *testing.T) {
	if err := guard.CheckPublic(request("GET", "alias.example:5000", outside, language)); err != nil {
		t.Errorf("over the network: %v", err)
	}
	if guard.CheckPublic(request("GET", "page.example:5000", loopback, language)) == nil {
		t.Error("a page of another site reads what only this host can reach")
	}
}

func TestARefusalIsJSON(t *testing.T) {
	w := httptest.NewRecorder()
	guard.Handler(http.NotFoundHandler()).ServeHTTP(w, request("GET", "page.example", loopback, language))
	want := `{"error":{"code":"forbidden","message":"a browser sent this to \"page.example\", `
	if w.Code != http.StatusForbidden || w.Header().Get("Content-Type") != "application/json" || !strings.HasPrefix(w.Body.String(), want) {
		t.Errorf("%d %v %s", w.Code, w.Header(), w.Body)
	}
}
