//go:build integration

package sdk

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"testing"

	"paxos/internal/lab/testutil/chromium"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/needs"
)

// request is a call of a client, in the form that all drivers understand.
type request struct {
	Op      string `json:"op"`
	Timeout int64  `json:"timeout"` // in milliseconds

	Servers   []string `json:"servers,omitempty"`
	Token     string   `json:"token"`
	Authority string   `json:"authority,omitempty"` // a PEM file; it turns TLS on
	Hosts     []string `json:"hosts,omitempty"`     // the addresses of the name list.test

	Values   []string    `json:"values,omitempty"` // as JSON
	Atomic   bool        `json:"atomic,omitempty"`
	IfLength *uint64     `json:"ifLength,omitempty"`
	Start    any         `json:"start,omitempty"` // an int, or "first"
	After    string      `json:"after,omitempty"` // a cursor
	Session  string      `json:"session"`         // its text
	Count    int         `json:"count,omitempty"`
	Lanes    [][]request `json:"lanes,omitempty"` // each runs in a thread of its own
}

// result is what a call has returned.
type result struct {
	Numbers []uint64 // indexes, a length, or the number in an error
	Entries []string // each is INDEX=VALUE
	Cursor  string   // of the last entry
	Session string   // its next text
	Lanes   [][]result

	Class, Code, Message string // of an error
}

// A driver executes requests with one client, one at a time.
type driver func(request) result

// language starts drivers. authority is the PEM file that a process must trust, if any.
type language struct {
	name  string
	start func(t *testing.T, authority string) driver
}

const (
	golang    = "go"
	node      = "node"
	nodeFetch = "node with fetch"
	browser   = "browser"
)

var languages = []language{
	{golang, startGo},
	{"python", startPython("Client")},
	{"asyncio", startPython("AsyncClient")},
	{node, startNode("http")},
	{nodeFetch, startNode("fetch")},
	{browser, nil}, // see inTabsOf
}

func startPython(class string) func(*testing.T, string) driver {
	return func(t *testing.T, _ string) driver {
		return startProgram(t, []string{"PYTHONPATH=python"}, "python3", "-B", "-W", "error", "testdata/driver.py", class)
	}
}

func startNode(way string) func(*testing.T, string) driver {
	return func(t *testing.T, authority string) driver {
		return startProgram(t, []string{"NODE_EXTRA_CA_CERTS=" + authority}, "node", "testdata/driver.mjs", way)
	}
}

func startProgram(t *testing.T, env []string, program string, args ...string) driver {
	needs.Interpreter(t, program)
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	cmd := ensure.Tied(t, exec.CommandContext(ctx, program, args...))
	cmd.Env = append(os.Environ(), env...)
	cmd.Stderr = t.Output()
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // it was killed
	})
	results := json.NewDecoder(out)
	return func(r request) (got result) {
		must(t, json.NewEncoder(in).Encode(r))
		must(t, results.Decode(&got))
		return got
	}
}

// inTabsOf starts each driver in a tab of its own. That takes much less time than a new browser.
func inTabsOf(b *chromium.Browser) language {
	return language{browser, func(t *testing.T, _ string) driver { return startPage(t, b.Open(t)) }}
}

// startPage runs the client in a page whose origin is none of the servers'.
func startPage(t *testing.T, page *chromium.Page) driver {
	site := httptest.NewServer(http.FileServer(http.Dir(".")))
	t.Cleanup(site.Close)
	page.Go(site.URL)
	return func(r request) (got result) {
		text, err := json.Marshal(r)
		must(t, err)
		page.Eval(fmt.Sprintf(`import("/testdata/driver.mjs").then((driver) => driver.handle(%s))`, text), &got)
		return got
	}
}
