package site

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"go/doc/comment"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"paxos/internal/sys/httpx/page"
	"paxos/protocol"
)

// Site has the files of the page, by name.
type Site map[string][]byte

// program is package play for browsers.
type program struct {
	wasm    []byte // compressed with gzip
	support []byte // wasm_exec.js of the Go release that compiled it
}

// New returns the files. Unless they are part of this program, it compiles package play, which
// takes a while the first time; it then calls report with what it does.
func New(ctx context.Context, report func(string)) (Site, error) {
	p, err := load(ctx, report)
	if err != nil {
		return nil, err
	}
	// The program is a script, because a page that was opened as a file cannot fetch other files, but can run scripts.
	script := fmt.Appendf(nil, "globalThis.paxosWasm = %q;\n", base64.StdEncoding.EncodeToString(p.wasm))
	s := Site{"wasm_exec.js": p.support, "paxos.wasm.js": script}
	names, err := fs.Glob(page.Files, "*")
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if s[name], err = page.Files.ReadFile(name); err != nil {
			return nil, err
		}
	}
	s["rules.html"] = withRules(s["rules.html"])
	return s, nil
}

// Export writes the files into a folder.
func (s Site) Export(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for name, content := range s {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// ServeHTTP implements http.Handler.
func (s Site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := cmp.Or(strings.TrimPrefix(r.URL.Path, "/"), "index.html") // the path can be empty
	content, found := s[name]
	if !found {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Cache-Control", "no-cache")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(content))
}

// withRules puts the documentation of package protocol into a page, up to the end of the safety rules.
func withRules(page []byte) []byte {
	text := strings.NewReplacer("// ", "", "//", "", "[", "", "]", "").Replace(protocol.DocSource)
	html := new(comment.Printer).HTML(new(comment.Parser).Parse(text))
	html = bytes.SplitAfter(html, []byte("</ol>"))[0]
	for rule := 1; bytes.Contains(html, []byte("<li>")); rule++ {
		html = bytes.Replace(html, []byte("<li>"), fmt.Appendf(nil, `<li id="rule-%d">`, rule), 1)
	}
	return bytes.Replace(page, []byte("<!-- text -->"), html, 1)
}
