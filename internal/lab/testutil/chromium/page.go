//go:build integration

package chromium

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"paxos/internal/lab/testutil/ensure"
)

// Page is a tab. Its methods end the test if they fail.
type Page struct {
	t testing.TB
	*tab
}

type tab struct {
	browser *Browser
	session string

	mu         sync.Mutex
	complaints []string
	requests   []string
}

var must = ensure.NoError

// Open opens an empty tab, which closes with the test.
func (b *Browser) Open(t testing.TB) *Page {
	t.Helper()
	var target struct{ TargetID string }
	must(t, b.pipe.call("", "Target.createTarget", object{"url": "about:blank"}, &target))
	var attached struct{ SessionID string }
	must(t, b.pipe.call("", "Target.attachToTarget", object{"targetId": target.TargetID, "flatten": true}, &attached))
	p := &Page{t, &tab{browser: b, session: attached.SessionID}}
	b.mu.Lock()
	b.tabs[p.session] = p.tab
	b.mu.Unlock()
	t.Cleanup(func() {
		b.mu.Lock()
		delete(b.tabs, p.session)
		b.mu.Unlock()
		if err := b.pipe.call("", "Target.closeTarget", object{"targetId": target.TargetID}, nil); err != nil {
			t.Error(err)
		}
	})
	for _, domain := range []string{"Page", "Runtime", "Log", "Network"} {
		p.call(domain+".enable", nil, nil)
	}
	p.Size(1280, 800)
	return p
}

// For returns the same tab for another test, such as a subtest.
func (p *Page) For(t testing.TB) *Page { return &Page{t, p.tab} }

// Go loads an address. It returns when the page has loaded.
func (p *Page) Go(address string) {
	p.t.Helper()
	// Otherwise an address that differs only after # would not load the page again.
	p.call("Page.navigate", object{"url": "about:blank"}, nil)
	var went struct{ ErrorText string }
	p.call("Page.navigate", object{"url": address}, &went)
	if went.ErrorText != "" {
		p.t.Fatalf("%s: %s", address, went.ErrorText)
	}
	p.Wait(`location.href !== "about:blank" && document.readyState === "complete"`)
}

func (p *Page) call(method string, params, into any) {
	p.t.Helper()
	must(p.t, p.browser.pipe.call(p.session, method, params, into))
}

// Eval evaluates JavaScript, waits for the result if it is a promise, and stores it in into unless it is nil.
func (p *Page) Eval(script string, into any) {
	p.t.Helper()
	must(p.t, p.eval(script, into))
}

func (p *Page) eval(script string, into any) error {
	var got struct {
		Result           struct{ Value json.RawMessage }
		ExceptionDetails *struct {
			Text      string
			Exception struct{ Description string }
		}
	}
	params := object{"expression": script, "returnByValue": true, "awaitPromise": true, "userGesture": true}
	if err := p.browser.pipe.call(p.session, "Runtime.evaluate", params, &got); err != nil {
		return err
	}
	if e := got.ExceptionDetails; e != nil {
		return fmt.Errorf("%s: %s %s", script, e.Text, e.Exception.Description)
	}
	if into == nil {
		return nil
	}
	return json.Unmarshal(got.Result.Value, into)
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
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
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
	for _, kind := range []string{"mousePressed", "mouseReleased"} {
		p.call("Input.dispatchMouseEvent", object{"type": kind, "x": at.X, "y": at.Y, "button": "left", "clickCount": 1}, nil)
	}
}

// Type types text into the element that has the focus.
func (p *Page) Type(text string) {
	p.t.Helper()
	p.call("Input.insertText", object{"text": text}, nil)
}

// Press presses a key that writes nothing, like "Tab", "Escape" or "ArrowRight", or "Enter" or " ".
func (p *Page) Press(key string) {
	p.t.Helper()
	params := object{"key": key, "code": key, "windowsVirtualKeyCode": map[string]int{"Tab": 9, "Enter": 13, "Escape": 27, "ArrowLeft": 37, "ArrowRight": 39}[key]}
	switch key {
	case "Enter":
		params["text"] = "\r"
	case " ":
		params["text"], params["code"], params["windowsVirtualKeyCode"] = " ", "Space", 32
	}
	for _, kind := range []string{"keyDown", "keyUp"} {
		params["type"] = kind
		p.call("Input.dispatchKeyEvent", params, nil)
	}
}

// Size sets the size of the window, in CSS pixels.
func (p *Page) Size(width, height int) {
	p.t.Helper()
	p.call("Emulation.setDeviceMetricsOverride", object{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600}, nil)
}

// Prefer sets what the user prefers, like "prefers-color-scheme", "dark".
func (p *Page) Prefer(feature, value string) {
	p.t.Helper()
	p.call("Emulation.setEmulatedMedia", object{"features": []object{{"name": feature, "value": value}}}, nil)
}

// Picture writes the window as a PNG file.
func (p *Page) Picture(file string) {
	p.t.Helper()
	var picture struct{ Data []byte }
	p.call("Page.captureScreenshot", object{"format": "png"}, &picture)
	must(p.t, os.WriteFile(file, picture.Data, 0o644))
}

// Complaints returns the errors and warnings of the page: exceptions, and what its console shows.
func (p *tab) Complaints() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.complaints)
}

func (p *tab) complain(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.complaints = append(p.complaints, fmt.Sprintf(format, args...))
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
