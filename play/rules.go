package play

import (
	"regexp"
	"strings"

	"paxos/protocol"
)

// Rule is a safety rule of package protocol.
type Rule struct {
	Number int    `json:"number"`
	Title  string `json:"title"`
	Text   string `json:"text"`
}

// rules returns the safety rules from the documentation of package protocol, in order.
func rules() (all []Rule) {
	_, list, _ := strings.Cut(protocol.DocSource, "# Safety rules")
	list, _, _ = strings.Cut(list, "// # ")
	for i, item := range regexp.MustCompile(`(?m)^//  \d+\. `).Split(list, -1)[1:] {
		text := strings.Join(strings.Fields(strings.ReplaceAll(item, "//", "")), " ")
		end := strings.IndexAny(text, ".:")
		all = append(all, Rule{i + 1, text[:end], strings.ToUpper(text[end+2:end+3]) + text[end+3:]})
	}
	return all
}
