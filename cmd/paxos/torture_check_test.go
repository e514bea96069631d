package main

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
)

// These histories have the format that Jepsen prints.
const (
	goodHistory = `{:type :invoke, :f :append, :value 7, :process 0, :time 1000000, :index 0}
{:type :info, :f :start-kill, :value "n1", :process :nemesis, :time 1500000, :index 1}
{:type :ok, :f :append, :value {:appended-value 7 :new-state [7]}, :process 0, :time 2000000, :index 2}
`
	staleHistory = goodHistory + `{:type :invoke, :f :read, :value nil, :process 1, :time 3000000, :index 3}
{:type :ok, :f :read, :value [], :process 1, :time 4000000, :index 4}
`
	unknownHistory = `{:type :invoke, :f :read, :value nil, :process 1}
{:type :ok, :f :read, :value {:length 1 :hash "00000000000000ff"}, :process 1}
{:type :invoke, :f :append, :value 7, :process 0}`
)

func TestAHistoryFromAnywhereIsChecked(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "good", goodHistory)
	writeFile(t, "stale", staleHistory)
	writeFile(t, "unknown", unknownHistory)
	writeFile(t, "bad", goodHistory+"{:type :maybe}")
	for _, c := range []struct {
		args           string
		code           int
		stdout, stderr string
	}{
		{"good", cli.ExitOK, "All checks passed. 1 operation: 1 ok", ""},
		{"-", cli.ExitOK, "All checks passed", ""},
		{"stale", cli.ExitFailed, "3      1        -     0.003000 s  0.004000 s  read       [] (empty)\n", "not linearizable"},
		{"good stale unknown", cli.ExitFailed, "stale\nA check failed", "not linearizable"},
		{"good unknown", cli.ExitUsage, "only the hash was kept", "inconclusive"},
		{"good --model register", cli.ExitOK, "", ""},
		{"stale --model register", cli.ExitUsage, "", "it reads a register and is answered []"},
		{"good --model queue", cli.ExitUsage, "", "append register roles"},
		{"bad", cli.ExitUsage, "", "bad: read a history: line 4, column 1"},
		{"none", cli.ExitUsage, "", "none: no such file"},
		{"", cli.ExitUsage, "", "missing argument"},
		{"good good --html x", cli.ExitUsage, "", "require a single history"},
		{"good --html none/x", cli.ExitUsage, "", "none/x"},
	} {
		code, stdout, stderr := call(t, goodHistory, strings.Fields("torture check "+c.args)...)
		if code != c.code || !strings.Contains(stdout, c.stdout) || !strings.Contains(stderr, c.stderr) {
			t.Errorf("check %s: exit code %d, %q, %q; want %d, %q, %q", c.args, code, stdout, stderr, c.code, c.stdout, c.stderr)
		}
	}
}

func TestACheckIsDrawnAndReportedInJSON(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "stale", staleHistory)
	code, stdout, _ := call(t, "", "torture", "check", "stale", "--json", "--html", "view.html", "--plots", "plots")
	var v struct {
		File    string
		Valid   bool
		Witness []string
	}
	ok(t, json.Unmarshal([]byte(stdout), &v))
	if code != cli.ExitFailed || v.File != "stale" || v.Valid || len(v.Witness) != 4 {
		t.Errorf("exit code %d, %s", code, stdout)
	}
	for name, want := range map[string]string{"view.html": "<html", "plots/latency.svg": "kill", "plots/rate.svg": "append ok", "plots/timeline.html": "accused"} {
		if !strings.Contains(readFile(t, name), want) {
			t.Errorf("%s: no %q in it", name, want)
		}
	}
}

func TestPastRunsAreServed(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir+"/runs/one/history.edn", goodHistory)
	out := dir + "/out"
	p := programTo(t, dir, out, "torture", "serve", "--dir", dir+"/runs")
	p.until("the address", func() bool { return strings.HasSuffix(readFile(t, out), "/\n") })
	address := strings.TrimSpace(readFile(t, out))
	if !strings.HasPrefix(address, "http://127.0.0.1:") {
		t.Errorf("it listens at %s", address)
	}
	for path, want := range map[string]string{"": "one", "one/": "history.edn", "one/history.edn": goodHistory} {
		answer, err := http.Get(address + path)
		ok(t, err)
		text, err := io.ReadAll(answer.Body)
		ok(t, err)
		answer.Body.Close()
		if answer.StatusCode != http.StatusOK || !strings.Contains(string(text), want) {
			t.Errorf("/%s: %s, %s", path, answer.Status, text)
		}
	}
	rebound, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
	ok(t, err)
	rebound.Host = "page.example" // like a web page whose host name resolves to this address
	rebound.Header.Set("Accept-Language", "en")
	answer, err := http.DefaultClient.Do(rebound)
	ok(t, err)
	answer.Body.Close()
	if answer.StatusCode != http.StatusForbidden {
		t.Errorf("a foreign web page got %s", answer.Status)
	}
	p.stopCleanly()
}

func TestWrongUsageOfServeIsReported(t *testing.T) {
	t.Chdir(t.TempDir())
	ok(t, os.Mkdir("runs", 0o755))
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"--dir none", cli.ExitUsage, "--dir: "},
		{"--dir runs --address nowhere", cli.ExitFailed, "--address nowhere"},
		{"more", cli.ExitUsage, "unexpected argument"},
	} {
		failsWith(t, c.code, strings.Fields("torture serve "+c.args), c.want)
	}
}
