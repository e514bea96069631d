package server

import (
	"os"
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/compat"
	"paxos/internal/sys/httpx"
)

// routeNames returns the method and path of each endpoint, including the one for peers.
func routeNames() []string {
	list := []string{"GET " + pathPeer}
	for _, rt := range routes {
		list = append(list, rt.method+" "+rt.path)
	}
	return list
}

// The page and the OpenAPI file must name exactly the endpoints that exist.
func TestEveryEndpointIsInTheDocuments(t *testing.T) {
	text, err := os.ReadFile("../../docs/openapi.yaml")
	must(t, err)
	want := slices.Sorted(slices.Values(routeNames()))
	if got := openAPIRoutes(string(text)); !slices.Equal(got, want) {
		t.Errorf("docs/openapi.yaml has\n%q\nthe server has\n%q", got, want)
	}
	page, err := os.ReadFile("../../docs/reference/http-api.md")
	must(t, err)
	for _, rt := range routes {
		if path := strings.Replace(rt.path, "{index}", "2", 1); !strings.Contains(string(page), "127.0.0.1:5000"+path) {
			t.Errorf("docs/reference/http-api.md has no example of %s", path)
		}
	}
}

func TestNoEndpointIsGone(t *testing.T) { compat.Keep(t, "route", routeNames()) }

// openAPIRoutes returns the methods and paths in an
// OpenAPI file, which it finds by their indentation.
func openAPIRoutes(text string) (list []string) {
	_, text, _ = strings.Cut(text, "\npaths:\n")
	text, _, _ = strings.Cut(text, "\ncomponents:\n")
	path := ""
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		if name, ok := strings.CutPrefix(line, "  /"); ok {
			path = "/" + strings.TrimSuffix(name, ":")
		} else if name, ok := strings.CutPrefix(line, "    "); ok && !strings.HasPrefix(name, " ") {
			list = append(list, strings.ToUpper(strings.TrimSuffix(name, ":"))+" "+path)
		}
	}
	return slices.Sorted(slices.Values(list))
}

// Both documents must have every error code.
func TestEveryErrorCodeIsInTheDocuments(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/http-api.md")
	must(t, err)
	spec, err := os.ReadFile("../../docs/openapi.yaml")
	must(t, err)
	codes := []string{"bad_request", "unauthorized", httpx.BrowserCode, "not_found", "method_not_allowed", "conflict", "too_large", "unsupported_media_type", "internal", "other_cluster", codeTrimmed, codeCondition}
	for _, e := range engineErrors {
		codes = append(codes, e.Code)
	}
	for _, code := range codes {
		if !strings.Contains(string(page), "`"+code+"`") || !strings.Contains(string(spec), code+",") && !strings.Contains(string(spec), code+"]") {
			t.Errorf("%s is missing in docs/reference/http-api.md or docs/openapi.yaml", code)
		}
	}
}
