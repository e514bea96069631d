//go:build integration

package chromium

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/lab/testutil/needs"
)

// Browser is a running Chromium.
type Browser struct {
	pipe *pipe
	mu   sync.Mutex
	tabs map[string]*tab // by session
}

// names are the names of the program, in the order of preference.
var names = []string{"chromium", "chromium-browser", "google-chrome", "google-chrome-stable", "chrome"}

func find() (string, error) {
	if program := os.Getenv("CHROMIUM"); program != "" {
		return exec.LookPath(program)
	}
	for _, name := range names {
		if program, err := exec.LookPath(name); err == nil {
			return program, nil
		}
	}
	return "", errors.New("it needs Chromium: install the Debian package chromium, or name the program in $CHROMIUM")
}

// Start starts a browser, which ends with the test. It skips the test if Chromium is not installed.
// The browser also trusts the authorities in the given PEM files.
func Start(t testing.TB, authorities ...string) *Browser {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("it needs pipes to the browser, which this driver does not open on Windows")
	}
	program, err := find()
	needs.SkipIf(t, err)

	// Not t.TempDir: the browser's helpers can write until shortly after its end.
	profile, err := os.MkdirTemp("", "chromium-")
	must(t, err)
	in, toBrowser, err := os.Pipe()
	must(t, err)
	fromBrowser, out, err := os.Pipe()
	must(t, err)
	cmd := exec.Command(program, flags(profile)...)
	if len(authorities) > 0 {
		trust(t, profile, authorities)
		cmd.Env = append(os.Environ(), "HOME="+profile)
	}
	cmd.ExtraFiles = []*os.File{in, out} // descriptors 3 and 4
	var log strings.Builder
	cmd.Stderr = &log
	cmd.WaitDelay = time.Second
	must(t, cmd.Start())
	in.Close()
	out.Close()

	b := &Browser{tabs: make(map[string]*tab)}
	b.pipe = &pipe{out: toBrowser, event: b.event, waiting: make(map[int]chan answer)}
	go b.pipe.read(fromBrowser)
	t.Cleanup(func() {
		closed := b.pipe.call("", "Browser.close", nil, nil)
		late := time.AfterFunc(10*time.Second, func() { _ = cmd.Process.Kill() })
		err := cmd.Wait()
		late.Stop()
		toBrowser.Close()
		fromBrowser.Close()
		if closed != nil {
			t.Errorf("%v: %v\n%s", closed, err, log.String())
		}
		removeAll(t, profile)
	})
	return b
}

// trust adds authorities to the database that Chromium reads in a home folder.
func trust(t testing.TB, home string, authorities []string) {
	needs.Linux(t, "elsewhere, Chromium uses the authorities of the system")
	needs.Programs(t, "certutil")
	database := filepath.Join(home, ".pki", "nssdb")
	must(t, os.MkdirAll(database, 0o700))
	for _, file := range authorities {
		if out, err := exec.Command("certutil", "-d", "sql:"+database, "-A", "-t", "C,,", "-n", file, "-i", file).CombinedOutput(); err != nil {
			t.Fatalf("certutil: %v\n%s", err, out)
		}
	}
}

func flags(profile string) []string {
	all := []string{
		"--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--remote-debugging-pipe", "--user-data-dir=" + profile,
		"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--disable-dev-shm-usage", "--hide-scrollbars",
	}
	if os.Geteuid() == 0 {
		all = append(all, "--no-sandbox") // Chromium refuses to start as root with it
	}
	return append(all, "about:blank")
}

func removeAll(t testing.TB, dir string) {
	var err error
	for range 50 {
		if err = os.RemoveAll(dir); err == nil {
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
	t.Error(err)
}

// event handles what the browser reports about a page.
func (b *Browser) event(session, method string, params json.RawMessage) {
	b.mu.Lock()
	p := b.tabs[session]
	b.mu.Unlock()
	if p == nil {
		return
	}
	var e struct {
		Type             string // of a call of the console
		Args             []struct{ Value, Description any }
		ExceptionDetails struct {
			Text      string
			Exception struct{ Description string }
		}
		Entry   struct{ Level, Text, URL string }
		Request struct{ URL string }
	}
	if err := json.Unmarshal(params, &e); err != nil {
		p.complain("%s: %v", method, err)
		return
	}
	switch method {
	case "Runtime.exceptionThrown":
		p.complain("exception: %s", cmp.Or(e.ExceptionDetails.Exception.Description, e.ExceptionDetails.Text))
	case "Runtime.consoleAPICalled":
		if e.Type == "error" || e.Type == "warning" || e.Type == "assert" {
			p.complain("console: %v", e.Args)
		}
	case "Log.entryAdded":
		if e.Entry.Level == "error" || e.Entry.Level == "warning" {
			p.complain("log: %s %s", e.Entry.Text, e.Entry.URL)
		}
	case "Network.requestWillBeSent":
		p.mu.Lock()
		p.requests = append(p.requests, e.Request.URL)
		p.mu.Unlock()
	}
}
