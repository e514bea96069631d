//go:build integration

package chromium

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"paxos/internal/lab/testutil/needs"
)

// patience limits each wait for the browser or a page. It allows for a busy machine.
const patience = 2 * time.Minute

// Browser is a running Chromium.
type Browser struct{ ctx context.Context }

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
	program, err := find()
	needs.SkipIf(t, err)

	// Not chromedp's default options: they turn off the throttling of timers, which pages meet in users' browsers.
	options := []chromedp.ExecAllocatorOption{
		chromedp.ExecPath(program),
		chromedp.StartTimeout(patience),
		chromedp.Headless,
		chromedp.DisableGPU,
		chromedp.NoFirstRun,
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
	}
	for _, feature := range []string{"quic", "background-networking", "component-update", "sync", "dev-shm-usage"} {
		options = append(options, chromedp.Flag("disable-"+feature, true))
	}
	if len(authorities) > 0 {
		home := t.TempDir()
		trust(t, home, authorities)
		options = append(options, chromedp.Env("HOME="+home))
	}
	// Not t.Context, which ends before the clean-ups that still use a page.
	allocator, kill := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(kill)
	ctx, _ := chromedp.NewContext(allocator)
	must(t, chromedp.Do(ctx)) // starts the browser
	t.Cleanup(func() {
		limited, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		if err := chromedp.Cancel(limited); err != nil {
			t.Errorf("close the browser: %v", err)
		}
	})
	return &Browser{ctx}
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
