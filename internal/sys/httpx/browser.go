package httpx

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
)

// FromBrowser reports whether a browser made the request. Browsers send Accept-Language
// with every request, and Origin with those that may change something. A page
// cannot omit these headers, but it can set Accept-Language to an empty value.
func FromBrowser(r *http.Request) bool {
	return r.Header["Accept-Language"] != nil || r.Header["Origin"] != nil || r.Header["Sec-Fetch-Site"] != nil
}

// BrowserGuard refuses requests from pages of other sites.
type BrowserGuard struct {
	names   func() []string
	machine string
	cross   http.CrossOriginProtection
}

// NewBrowserGuard returns a BrowserGuard for a server. names returns the host names and
// addresses of the server, in addition to the host name of the machine.
func NewBrowserGuard(names func() []string) *BrowserGuard {
	machine, _ := os.Hostname() // on error, the server has one name fewer
	return &BrowserGuard{names: names, machine: machine}
}

// Check returns an error, with the reason and the remedy, if the request
// must be refused. Requests that no browser sent are never refused.
func (g *BrowserGuard) Check(r *http.Request) error {
	if !FromBrowser(r) {
		return nil
	}
	changes := r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodOptions
	if g.cross.Check(r) != nil {
		return fmt.Errorf("a web page of another origin (%.80q) sent this through a browser: send it from a program, or protect the server with a token", r.Header.Get("Origin"))
	}
	// Browsers send Sec-Fetch headers only over HTTPS and to localhost. Neither is
	// possible with a page's own host name that resolves to the address of this server.
	if r.Header.Get("Sec-Fetch-Mode") != "" {
		return nil
	}
	if !g.known(r.Host) {
		return fmt.Errorf("a browser sent this to %.80q, which is not known as a name of this server: use its IP address, its name in the cluster file, or HTTPS", r.Host)
	}
	// Old browsers do not send Origin with a form.
	if changes && r.Header.Get("Origin") == "" && plainForm(r.Header.Get("Content-Type")) {
		return fmt.Errorf("a browser sent this without saying for what page: send Content-Type: application/json")
	}
	return nil
}

// CheckPublic is Check for a read that is open to all hosts that reach the server. Those that
// need the user's browser for it, because the request has arrived at a loopback address, are still refused.
func (g *BrowserGuard) CheckPublic(r *http.Request) error {
	if address, _ := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); address != nil && address.IP.IsLoopback() {
		return g.Check(r)
	}
	return nil
}

// known reports whether the host name cannot belong to another site.
func (g *BrowserGuard) known(host string) bool {
	host = bare(host)
	if _, err := netip.ParseAddr(host); err == nil || !strings.Contains(host, ".") || strings.HasSuffix(host, ".localhost") {
		return true // names without a dot belong to the local network or to containers
	}
	is := func(name string) bool { return strings.EqualFold(bare(name), host) }
	return is(g.machine) || slices.ContainsFunc(g.names(), is)
}

// bare removes the port, the brackets and the final dot from host or host:port.
func bare(host string) string {
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	return strings.TrimSuffix(strings.Trim(host, "[]"), ".")
}

// plainForm reports whether a page can send the content
// type to other sites without a CORS preflight.
func plainForm(contentType string) bool {
	kind, _, _ := strings.Cut(contentType, ";")
	switch strings.ToLower(strings.TrimSpace(kind)) {
	case "", "text/plain", "application/x-www-form-urlencoded", "multipart/form-data":
		return true
	}
	return false
}

// Handler checks each request before next handles it. Refused requests
// get status 403 and an error in the format of the list servers.
func (g *BrowserGuard) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := g.Check(r); err != nil {
			RefuseBrowser(w, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// BrowserCode is the error code of refused requests.
const BrowserCode = "forbidden"

// RefuseBrowser responds with status 403 and the error.
func RefuseBrowser(w http.ResponseWriter, err error) {
	w.Header().Set("Connection", "close") // do not read the rest of the body
	Refuse(w, http.StatusForbidden, BrowserCode, err.Error())
}
