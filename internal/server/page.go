package server

import (
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"net/http"
	"strings"

	"paxos/internal/sys/httpx/page"
)

// The page that a browser gets at /. It shows what the API returns, and needs no other file.
var (
	//go:embed page/index.html
	pageHTML string
	//go:embed page/page.css
	pageStyle string
	//go:embed page/page.js
	pageScript string
	//go:embed page/append.js
	appendScript string

	pageText, pagePolicy = buildPage()
)

// buildPage puts the page together. Its policy allows exactly its own script
// and style, by their hashes, and requests to this server only.
func buildPage() (text []byte, policy []string) {
	style, script := page.Style+pageStyle, page.Script+pageScript+appendScript
	hash := func(text string) string {
		sum := sha256.Sum256([]byte(text))
		return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
	}
	text = []byte(strings.NewReplacer("STYLE", style, "SCRIPT", script).Replace(pageHTML))
	return text, []string{"default-src 'none'; style-src " + hash(style) + "; script-src " + hash(script) +
		"; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"}
}

// wantsPage reports whether the request is a browser's for the page. Other clients get an error at this path.
func wantsPage(r *http.Request) bool {
	return r.URL.Path == "/" && (r.Method == http.MethodGet || r.Method == http.MethodHead) &&
		qualities(r.Header["Accept"])["text/html"] > 0
}

// page handles GET / of a browser. The page is the same for everyone: what it shows comes from the API.
func (x *exchange) page() error {
	h := x.w.Header()
	h["Content-Security-Policy"] = pagePolicy
	h["Vary"] = []string{"Accept"}
	return x.sendAs(typeHTML, pageText)
}
