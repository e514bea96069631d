package play

import (
	"encoding/json"
	"strings"
	"testing"

	"paxos/internal/lab/sim"
)

// call calls a function of a player, and decodes the result.
func call(t *testing.T, p *Player, name, in string) (out map[string]any) {
	t.Helper()
	must(t, json.Unmarshal([]byte(p.Call(name, in)), &out))
	return out
}

func TestPlayerAnswersInJSON(t *testing.T) {
	p := new(Player)
	for _, c := range [][3]string{
		{"step", "1", "call open first"},
		{"act", `{"do":"healall"}`, "call open first"},
		{"open", `{"servers":`, "cannot be read"},
		{"open", `{"servers":2}`, "choose 3 to 7"},
		{"open", `{"servers":3,"break":"x"}`, `no rule "x"`},
		{"open", `{"servers":3,"actions":[{"step":3,"do":"healall"},{"step":1,"do":"healall"}]}`, "sort the actions"},
		{"open", `{"seed":4,"simulator":{"shape":"x"}}`, `shape "x"`},
		{"open", `{"seed":4,"simulator":{},"break":"early-reply"}`, "breaks no rule"},
		{"find", `{"servers":3}`, "name the rule"},
		{"find", `{"servers":30,"break":"early-reply"}`, "choose 3 to 7"},
	} {
		if got, _ := call(t, p, c[0], c[1])["error"].(string); !strings.Contains(got, c[2]) {
			t.Errorf("%s(%s) has the error %q, want one with %q", c[0], c[1], got, c[2])
		}
	}
	opened := call(t, p, "open", `{"seed":7,"servers":3,"break":"","actions":[]}`)
	for name, want := range map[string]int{"frames": 1, "rules": 14, "breaks": 5, "scenes": 8} {
		if got, _ := opened[name].([]any); len(got) != want {
			t.Errorf("open returns %d %s, want %d", len(got), name, want)
		}
	}
	if frames, _ := call(t, p, "act", `{"do":"submit","server":1,"value":"<b>"}`)["frames"].([]any); len(frames) != 1 {
		t.Errorf("act returns %d frames", len(frames))
	}
	if frames, _ := call(t, p, "step", "5")["frames"].([]any); len(frames) != 5 {
		t.Errorf("step(5) returns %d frames", len(frames))
	}
}

func TestPlayerFindsARun(t *testing.T) {
	p := new(Player)
	for calls := 1; ; calls++ {
		found := call(t, p, "find", `{"servers":3,"break":"count-messages"}`)
		if found["setup"] != nil {
			return
		}
		if tried, _ := found["tried"].(float64); tried < 1 || calls > triesAtMost {
			t.Fatalf("call %d of find returns %v", calls, found)
		}
	}
}

func TestRulesAreThoseOfTheProtocol(t *testing.T) {
	all := rules()
	if len(all) != 14 || all[0].Title != "Durable before sent" || !strings.HasSuffix(all[13].Text, "sends promises again.") {
		t.Fatalf("%+v", all)
	}
	for _, r := range all {
		if len(r.Title) > 50 || len(r.Text) < 100 {
			t.Errorf("rule %d has the title %q and the text %q", r.Number, r.Title, r.Text)
		}
	}
}

func TestPlayerShowsRunsOfTheSimulator(t *testing.T) {
	for _, shape := range []string{sim.ShapeServers, sim.ShapeRoles} {
		t.Run(shape, func(t *testing.T) { showsRun(t, shape) })
	}
}

func showsRun(t *testing.T, shape string) {
	p := new(Player)
	call(t, p, "open", `{"seed":4,"simulator":{"steps":5000,"shape":"`+shape+`"}}`)
	kinds := map[string]int{}
	for {
		stepped := call(t, p, "step", "1000")
		frames, _ := stepped["frames"].([]any)
		for _, f := range frames {
			kinds[f.(map[string]any)["kind"].(string)]++
		}
		if len(frames) < 1000 {
			if end, _ := stepped["end"].(string); !strings.Contains(end, "all checks have passed") {
				t.Errorf("the run ends with %q", end)
			}
			break
		}
	}
	for _, k := range []string{"fault", "crash", "restart", "decide", "lead", "send"} {
		if kinds[k] == 0 {
			t.Errorf("no frame of kind %s: %v", k, kinds)
		}
	}
	if err, _ := call(t, p, "act", `{"do":"add"}`)["error"].(string); err == "" {
		t.Error("the run of the simulator can be changed")
	}
}
