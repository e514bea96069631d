//go:build integration

package sdk

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"paxos/internal/testutil/chromium"
	"paxos/internal/testutil/needs"
	"paxos/server/listclient"
	"paxos/server/value"
)

// request is a call of a client, in the form that all drivers understand.
type request struct {
	Op      string `json:"op"`
	Timeout int64  `json:"timeout"` // in milliseconds

	Servers   []string `json:"servers,omitempty"`
	Token     string   `json:"token"`
	Authority string   `json:"authority,omitempty"` // a PEM file; it turns TLS on

	Values   []string    `json:"values,omitempty"` // as JSON
	Atomic   bool        `json:"atomic,omitempty"`
	IfLength *uint64     `json:"ifLength,omitempty"`
	Start    any         `json:"start,omitempty"` // an int, or "first"
	Count    int         `json:"count,omitempty"`
	Lanes    [][]request `json:"lanes,omitempty"` // each runs in a thread of its own
}

// result is what a call has returned.
type result struct {
	Numbers []uint64 // indexes, a length, or the number in an error
	Entries []string // each is INDEX=VALUE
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

const browser = "browser"

var languages = []language{
	{"go", startGo},
	{"python", func(t *testing.T, _ string) driver {
		return startProgram(t, []string{"PYTHONPATH=python"}, "python3", "-B", "-W", "error", "testdata/driver.py")
	}},
	{"node", func(t *testing.T, authority string) driver {
		return startProgram(t, []string{"NODE_EXTRA_CA_CERTS=" + authority}, "node", "testdata/driver.mjs")
	}},
	{browser, nil}, // see inTabsOf
}

func startProgram(t *testing.T, env []string, program string, args ...string) driver {
	needs.Interpreter(t, program)
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	cmd := exec.CommandContext(ctx, program, args...)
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

type goDriver struct {
	t      *testing.T
	client *listclient.Client
	next   func() (listclient.Entry, error, bool) // of the watch
}

func startGo(t *testing.T, _ string) driver { return (&goDriver{t: t}).handle }

func (d *goDriver) handle(r request) result {
	ctx, cancel := context.WithTimeout(d.t.Context(), time.Duration(r.Timeout)*time.Millisecond)
	defer cancel()
	switch r.Op {
	case "open":
		d.open(r)
		return result{}
	case "append":
		return d.append(ctx, r)
	case "together":
		return d.together(r)
	case "length":
		return resultOf(d.client.Length(ctx))
	case "trim":
		return resultOf(d.client.Trim(ctx, startOf(r)))
	case "read":
		next, stop := iter.Pull2(d.client.List(ctx, startOf(r)))
		defer stop()
		return take(next, r.Count)
	case "watch":
		ctx, cancel := context.WithTimeout(d.t.Context(), 2*patience)
		next, stop := iter.Pull2(d.client.Watch(ctx, startOf(r)))
		d.t.Cleanup(func() { cancel(); stop() })
		d.next = next
		return result{}
	case "next":
		return take(d.next, r.Count)
	}
	panic("unknown operation " + r.Op)
}

func (d *goDriver) open(r request) {
	cfg := listclient.Config{Servers: r.Servers, Token: r.Token, MaxValue: listclient.MaxValueBytes}
	if r.Authority != "" {
		pem, err := os.ReadFile(r.Authority)
		must(d.t, err)
		cfg.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		cfg.TLS.RootCAs.AppendCertsFromPEM(pem)
	}
	client, err := listclient.New(cfg)
	must(d.t, err)
	d.t.Cleanup(func() { client.Close() })
	d.client = client
}

func (d *goDriver) append(ctx context.Context, r request) result {
	values := make([]value.Value, len(r.Values))
	for i, text := range r.Values {
		var err error
		if values[i], err = value.Parse(text); err != nil {
			panic(err)
		}
	}
	var got result
	switch {
	case r.IfLength != nil:
		got = resultOf(d.client.AppendIf(ctx, *r.IfLength, values...))
	case r.Atomic:
		got = resultOf(d.client.AppendAtomic(ctx, values...))
	default:
		positions, err := d.client.AppendAll(ctx, values)
		if err != nil {
			return failed(err)
		}
		for _, p := range positions {
			got.Numbers = append(got.Numbers, p.Index)
		}
	}
	for got.Class == "" && len(got.Numbers) < len(values) { // an atomic append returns only the first index
		got.Numbers = append(got.Numbers, got.Numbers[len(got.Numbers)-1]+1)
	}
	return got
}

func (d *goDriver) together(r request) result {
	got := result{Lanes: make([][]result, len(r.Lanes))}
	var running sync.WaitGroup
	for i, lane := range r.Lanes {
		running.Go(func() {
			for _, step := range lane {
				got.Lanes[i] = append(got.Lanes[i], d.handle(step))
			}
		})
	}
	running.Wait()
	return got
}

func startOf(r request) uint64 {
	if r.Start == "first" {
		return listclient.FromFirst
	}
	return uint64(r.Start.(int))
}

// take returns count entries, or all if count is 0.
func take(next func() (listclient.Entry, error, bool), count int) (got result) {
	for count == 0 || len(got.Entries) < count {
		e, err, ok := next()
		if err != nil {
			return failed(err)
		}
		if !ok {
			break
		}
		got.Entries = append(got.Entries, fmt.Sprintf("%d=%s", e.Index, e.Value))
	}
	return got
}

func resultOf(n uint64, err error) result {
	if err != nil {
		return failed(err)
	}
	return result{Numbers: []uint64{n}}
}

func failed(err error) result {
	e, _ := errors.AsType[*listclient.Error](err)
	got := result{Code: e.Code, Message: e.Error()}
	switch {
	case errors.Is(err, listclient.ErrOtherCluster):
		got.Class = "other cluster"
	case errors.Is(err, listclient.ErrConditionFailed):
		got.Class, got.Numbers = "condition failed", []uint64{e.Length}
	case errors.Is(err, listclient.ErrTrimmed):
		got.Class, got.Numbers = "trimmed", []uint64{e.First}
	case errors.Is(err, listclient.ErrNotDone):
		got.Class = "not done"
	case errors.Is(err, listclient.ErrUnknown):
		got.Class = "unknown"
	}
	return got
}
