//go:build integration

package chromium

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"paxos/internal/lab/testutil/ensure"
)

// Page is a tab. Its methods end the test if they fail.
type Page struct {
	t testing.TB
	*tab
}

type tab struct {
	ctx context.Context

	mu         sync.Mutex
	complaints []string
	requests   []string
}

var must = ensure.NoError

// Open opens an empty tab, which closes with the test.
func (b *Browser) Open(t testing.TB) *Page {
	t.Helper()
	ctx, closeTab := chromedp.NewContext(b.ctx)
	t.Cleanup(closeTab)
	p := &Page{t, &tab{ctx: ctx}}
	must(t, chromedp.Listen(ctx, p.record))
	p.Size(1280, 800)
	return p
}

// For returns the same tab for another test, such as a subtest.
func (p *Page) For(t testing.TB) *Page { return &Page{t, p.tab} }

// Go loads an address. It returns when the page has loaded.
func (p *Page) Go(address string) {
	p.t.Helper()
	// Otherwise an address that differs only after # would not load the page again.
	p.do(chromedp.Navigate("about:blank"), chromedp.Navigate(address))
}

func (p *Page) do(steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	must(p.t, chromedp.Do(ctx, steps...))
}

// Eval evaluates JavaScript, waits for the result if it is a promise, and stores it in into unless it is nil.
func (p *Page) Eval(script string, into any) {
	p.t.Helper()
	must(p.t, p.eval(script, into))
}

func (p *Page) eval(script string, into any) error {
	asUser := func(params *runtime.EvaluateParams) { params.UserGesture = new(true) }
	result, err := chromedp.Run(p.ctx, chromedp.Evaluate[[]byte](script, chromedp.EvalAwaitPromise, asUser))
	if err != nil {
		return fmt.Errorf("%s: %w", script, err)
	}
	if into == nil {
		return nil
	}
	return json.Unmarshal(result, into)
}

// Text returns the text that a user sees in the first element that matches the selector.
func (p *Page) Text(selector string) (text string) {
	p.t.Helper()
	p.Eval(fmt.Sprintf(`document.querySelector(%q).innerText`, selector), &text)
	return text
}

// Wait waits until the JavaScript condition is true.
func (p *Page) Wait(condition string) {
	p.t.Helper()
	var err error
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		var is bool
		if err = p.eval("Boolean("+condition+")", &is); err == nil && is { // while a page loads, there may be nothing to ask
			return
		}
	}
	p.t.Fatalf("waited in vain until %s (%v)\nthe page: %q\nits errors: %q", condition, err, p.Text("body"), p.Complaints())
}

// Click clicks on the middle of the first element that matches the selector, as a mouse does.
func (p *Page) Click(selector string) {
	p.t.Helper()
	var at struct{ X, Y float64 }
	p.Eval(fmt.Sprintf(`(() => {
		const e = document.querySelector(%q);
		e.scrollIntoView({block: "nearest", behavior: "instant"});
		const box = e.getBoundingClientRect(), x = box.x + box.width / 2, y = box.y + box.height / 2;
		const hit = document.elementFromPoint(x, y);
		if (!e.contains(hit)) throw new Error("covered by " + (hit?.outerHTML ?? "nothing").slice(0, 200));
		return {x, y};
	})()`, selector), &at)
	p.do(chromedp.MouseClickXY(at.X, at.Y))
}

// Type types text into the element that has the focus.
func (p *Page) Type(text string) {
	p.t.Helper()
	_, err := chromedp.Call(p.ctx, input.InsertText, input.InsertTextParams{Text: text})
	must(p.t, err)
}

// namedKeys are chromedp's codes of the keys that Press takes by name.
var namedKeys = map[string]string{"Tab": kb.Tab, "Enter": kb.Enter, "Escape": kb.Escape, "ArrowLeft": kb.ArrowLeft, "ArrowRight": kb.ArrowRight}

// Press presses one of the namedKeys, or the key of a character.
func (p *Page) Press(key string) {
	p.t.Helper()
	p.do(chromedp.KeyEvent(cmp.Or(namedKeys[key], key)))
}

// Size sets the size of the window, in CSS pixels.
func (p *Page) Size(width, height int) {
	p.t.Helper()
	var options []chromedp.EmulateViewportOption
	if width < 600 {
		options = append(options, chromedp.EmulateMobile)
	}
	p.do(chromedp.EmulateViewport(int64(width), int64(height), options...))
}

// Prefer sets what the user prefers, like "prefers-color-scheme", "dark".
func (p *Page) Prefer(feature, value string) {
	p.t.Helper()
	features := []*emulation.MediaFeature{{Name: feature, Value: value}}
	_, err := chromedp.Call(p.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: features})
	must(p.t, err)
}

// Picture writes the window as a PNG file.
func (p *Page) Picture(file string) {
	p.t.Helper()
	picture, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
	must(p.t, err)
	must(p.t, os.WriteFile(file, picture, 0o644))
}

// record notes the page's complaints and requests. Unlike chromedp.Console, it gets an event before the command that caused it returns.
func (p *tab) record(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		p.complaints = append(p.complaints, (&chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails}).Error())
	case *runtime.EventConsoleAPICalled:
		if e.Type == "error" || e.Type == "warning" || e.Type == "assert" {
			text := "console:"
			for _, arg := range e.Args {
				text += " " + cmp.Or(arg.Description, string(arg.Value))
			}
			p.complaints = append(p.complaints, text)
		}
	case *log.EventEntryAdded:
		if e.Entry.Level == "error" || e.Entry.Level == "warning" {
			p.complaints = append(p.complaints, fmt.Sprintf("log: %s %s", e.Entry.Text, e.Entry.URL))
		}
	case *network.EventRequestWillBeSent:
		p.requests = append(p.requests, e.Request.URL)
	}
}

// Complaints returns the errors and warnings of the page: exceptions, and what its console shows.
func (p *tab) Complaints() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.complaints)
}

// Requests returns the addresses that the page has requested.
func (p *tab) Requests() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.requests)
}

// CheckLooks shows the page in both themes, on a phone and on a desktop, and fails the test if it
// ignores the theme or is wider than the window. If TEST_PICTURES names a folder, it writes a
// picture of each look there, whose name begins with name.
func (p *Page) CheckLooks(name string) {
	p.t.Helper()
	for _, theme := range []string{"dark", "light"} {
		for _, width := range []int{390, 1280} {
			p.Prefer("prefers-color-scheme", theme)
			p.Size(width, 900)
			var got struct{ Red, Width int }
			p.Eval(`(async () => {
				for (const frame of [1, 2]) await new Promise(requestAnimationFrame);
				return {red: parseInt(getComputedStyle(document.body).backgroundColor.slice(4)), width: document.documentElement.scrollWidth};
			})()`, &got)
			if got.Red < 128 != (theme == "dark") || got.Width > width {
				p.t.Errorf("%s, %s, %d pixels wide: %+v", name, theme, width, got)
			}
			if dir := os.Getenv("TEST_PICTURES"); dir != "" {
				p.Picture(filepath.Join(dir, fmt.Sprintf("%s-%s-%d.png", name, theme, width)))
			}
		}
	}
}
