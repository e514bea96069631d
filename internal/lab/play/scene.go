package play

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"sync"

	"paxos/internal/lab/sim"
	"paxos/protocol"
)

// Scene is a run that explains something, with notes at some of its steps.
type Scene struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	Text  string `json:"text"`
	Setup Setup  `json:"setup"`
	From  int    `json:"from"` // the step at which it begins; the earlier ones only prepare it
	Steps int    `json:"steps"`
	Notes []Note `json:"notes"`
}

// Note is a text that appears at a step. The page waits there for the reader.
type Note struct {
	Step int    `json:"step"`
	Text string `json:"text"`
}

// scenes.json has the scenes. TestScenesAreUpToDate writes it, from the directions in its file.
//
//go:embed scenes.json
var scenesText []byte

// scenes returns the scenes.
var scenes = sync.OnceValue(func() (all []Scene) {
	if err := json.Unmarshal(scenesText, &all); err != nil {
		panic(fmt.Sprintf("play: scenes.json: %v", err))
	}
	return all
})

// Breakable is a rule that can be switched off.
type Breakable struct {
	Name  string `json:"name"`
	Rule  int    `json:"rule"`
	Title string `json:"title"`
	Text  string `json:"text"`
}

var breaks = []Breakable{
	{sim.BreakIgnoreVotes, 5, "Ignore earlier votes", "A new leader proposes its own value, whatever the others have voted for. The network removes their votes from the promises."},
	{sim.BreakEmptyPromise, 2, "Break a promise", "A server promises the ballot of a new leader, and still votes for the old one. The new leader cannot know of that vote."},
	{sim.BreakEarlyReply, 1, "Reply before it is durable", "The disks report that data is durable when it is only in their cache. A power failure removes it."},
	{sim.BreakReuseBallot, 3, "Use a ballot twice", "A leader that restarts uses its last ballot again, and may propose another value in it."},
	{sim.BreakCountMessages, 4, "Count messages, not servers", "The network returns each vote to its sender, under the name of another server. So one vote counts twice."},
}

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
