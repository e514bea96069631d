//go:build integration

package chromium

import (
	"fmt"
	"image/png"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const testPage = `<!doctype html><title>Test</title>
<button onclick="said.textContent = field.value + '!'">Say</button> <input id="field"> <p id="said"></p>
<script>
field.onkeydown = (event) => { if (event.key === "Enter") said.textContent = "entered"; };
fetch("/more");
</script>`

func TestAPageIsUsedAsAPersonDoes(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" {
			fmt.Fprint(w, testPage)
		}
	}))
	defer s.Close()
	p := Start(t).Open(t)
	p.Go(s.URL)

	p.Click("#field")
	p.Type("hello <b>")
	p.Click("button")
	if got := p.Text("#said"); got != "hello <b>!" {
		t.Errorf("the page says %q", got)
	}
	p.Click("#field")
	p.Press("Enter")
	p.Wait(`said.textContent === "entered"`)

	p.Size(400, 300)
	p.Prefer("prefers-color-scheme", "dark")
	var dark bool
	if p.Eval(`matchMedia("(prefers-color-scheme: dark)").matches`, &dark); !dark {
		t.Error("the page does not know that the user prefers dark colours")
	}
	file := filepath.Join(t.TempDir(), "page.png")
	p.Picture(file)
	f, err := os.Open(file)
	must(t, err)
	defer f.Close()
	if size, err := png.DecodeConfig(f); err != nil || size.Width != 400 || size.Height != 300 {
		t.Errorf("the picture: %d x %d, %v", size.Width, size.Height, err)
	}

	p.Wait(`performance.getEntriesByName(location.origin + "/more").length === 1`)
	if all := p.Requests(); !slices.Contains(all, s.URL+"/more") {
		t.Errorf("requests: %q", all)
	}
}

func TestThePagesErrorsAreReported(t *testing.T) {
	p := Start(t).Open(t)
	for what, script := range map[string]string{
		"an exception": `setTimeout(() => { throw new Error("an exception") })`,
		"an error":     `console.error("an error")`,
		"a refusal":    `console.assert(false, "a refusal")`,
		"a warning":    `console.warn(new Error("a warning"))`,
	} {
		p.Eval(script+`; new Promise((done) => setTimeout(done))`, nil)
		if all := p.Complaints(); len(all) == 0 || !strings.Contains(all[len(all)-1], what) {
			t.Errorf("%s: %q", what, all)
		}
	}

	// Only the browser's own log reports a request that fails.
	s := httptest.NewServer(http.NotFoundHandler())
	defer s.Close()
	p.Eval(fmt.Sprintf(`fetch(%q).catch(() => {})`, s.URL+"/absent"), nil)
	for end := time.Now().Add(patience); !strings.Contains(fmt.Sprint(p.Complaints()), "/absent"); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("a failed request: %q", p.Complaints())
		}
	}
}
