//go:build integration

package sdk

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/needs"
)

// host is a program that serves testdata/app.py on the socket with descriptor 3.
type host struct {
	name    string
	command string
	waiters int // requests that wait in a watch during the appends; more than workers if those must not block
}

var hosts = []host{
	{"uWSGI", "uwsgi_python3 --master --processes 3 --http-socket fd://3 --module app:wsgi --need-app --disable-logging", 1},
	{"gunicorn with gevent", "gunicorn --preload -k gevent --workers 2 --bind fd://3 app:wsgi", 3},
	{"uvicorn", "uvicorn --fd 3 --lifespan off --no-access-log app:asgi", 3},
}

// start runs the host until the test ends, and returns its URL.
func (h host) start(w *world) string {
	command := strings.Fields(h.command)
	needs.Programs(w, command[0])
	listener := w.listen("127.0.0.1:0").(*net.TCPListener)
	defer listener.Close() // so that requests fail at once if the host ends
	socket, err := listener.File()
	must(w, err)
	defer socket.Close()

	cmd := ensure.Tied(w, exec.CommandContext(w.Context(), command[0], command[1:]...))
	cmd.Env = append(w.environment(), "PYTHONPATH=python:testdata", "PYTHONDONTWRITEBYTECODE=1")
	cmd.ExtraFiles = []*os.File{socket}
	cmd.Stderr = w.Output()
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // it ends its workers
	cmd.WaitDelay = patience
	must(w, cmd.Start())
	w.Cleanup(func() { _ = cmd.Wait() }) // it was interrupted
	return "http://" + listener.Addr().String()
}

func (h host) keepsEachValue(t *testing.T, tools kit) {
	w := newWorld(t, tools, scenario{servers: 1, tls: true}, languages[0])
	url := h.start(w)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var waiting, appending errgroup.Group
	for range h.waiters {
		waiting.Go(func() error {
			_, err := getIndex(ctx, url+"/await")
			return err
		})
	}
	must(t, w.Wait(ctx, "the watches to begin", func() bool { return len(w.list()) == 1+h.waiters }))

	indexes := make([]int, 100)
	appending.SetLimit(8)
	for i := range indexes {
		appending.Go(func() (err error) {
			indexes[i], err = getIndex(ctx, url+"/append")
			return err
		})
	}
	must(t, appending.Wait())
	w.post("/v1/list", `{"value": "end"}`)
	must(t, waiting.Wait())

	if distinct := slices.Compact(slices.Sorted(slices.Values(indexes))); len(distinct) != len(indexes) {
		t.Errorf("%d appends got only %d indexes", len(indexes), len(distinct))
	}
	w.listIs(`"started" ` + strings.Repeat(`"waiting" `, h.waiters) + strings.Repeat(`"same" `, len(indexes)) + `"end"`)
}

func getIndex(ctx context.Context, url string) (int, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	// On a reused connection, net/http would repeat a request that fails.
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Do(r)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("GET %s: %s: %v", url, response.Status, err)
	}
	return strconv.Atoi(string(text))
}
