package site

import (
	"bytes"
	"fmt"
	"go/doc/comment"
	"strings"

	"paxos/protocol"
)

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
