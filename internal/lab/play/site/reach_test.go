//go:build integration

package site

import (
	"fmt"
	"testing"

	"paxos/internal/lab/testutil/chromium"
)

var smallPhone = [2]int{360, 700}

// keepsEveryCallout looks at each step with a majority, in all scenes and their replays.
func keepsEveryCallout(t *testing.T, p *chromium.Page) {
	defer p.Size(1280, 900)
	p.Eval(`overlaps = `+overlaps+`; null`, nil)
	for _, screen := range [][2]int{smallPhone, {390, 844}, {1024, 768}} {
		resize(p, screen)
		var got struct {
			Wrong []string
			Steps int
		}
		p.Eval(`(async () => {
			const wrong = [], seen = new Set();
			const walk = async () => {
				await `+settled+`;
				for (const state of page.run.states.slice(0, 200)) {
					const key = JSON.stringify([state.servers.size, state.focus]);
					if (state.focus.quorums.length === 0 || seen.has(key)) continue;
					seen.add(key);
					page.go(state.step);
					const missing = remarks(state).length + state.focus.quorums.length + 1 - document.querySelectorAll(".callout").length;
					if (missing > 0) wrong.push(page.story.title + ", step " + state.step + ": " + missing + " missing");
					wrong.push(...overlaps());
				}
			};
			for (const scene of page.scenes) {
				page.openScene(scene);
				await walk();
				if (!page.keyStep()) continue;
				page.replay();
				await walk();
			}
			return {wrong, steps: seen.size};
		})()`, &got)
		if len(got.Wrong) > 0 || got.Steps < 20 {
			t.Errorf("%v: in %d steps: %q", screen, got.Steps, got.Wrong)
		}
	}
}

// inView is a function that reports whether an element is in the window, from its top to its bottom, and is not behind the player.
const inView = `((e) => {
	const box = e.getBoundingClientRect();
	return [box.top + 2, box.bottom - 2].every((y) => e.contains(document.elementFromPoint(box.x + box.width / 2, y)));
})`

func showsMessagesOnAPhone(t *testing.T, p *chromium.Page) {
	defer p.Size(1280, 900)
	resize(p, smallPhone)
	p.Eval(`realFind = paxos.find; paxos.find = () => '{"tried": 1}'; navigator.clipboard.writeText = async () => {}`, nil)
	defer p.Eval(`paxos.find = realFind; say("")`, nil)
	for _, button := range []string{`#breaks button[value="early-reply"]`, "#share"} {
		p.Eval(`say("")`, nil)
		p.Click(button)
		p.Wait(`!$("message").hidden`)
		var visible bool
		if p.Eval(inView+`($("message"))`, &visible); !visible {
			t.Errorf("the message of %s is out of view", button)
		}
	}
}

func keepsTheFocus(t *testing.T, p *chromium.Page) {
	p.Eval(`page.tick = () => {}; null`, nil) // time stands still, so only keys stop the player
	defer p.Eval(`delete page.tick`, nil)
	// enter presses a button with the keyboard.
	enter := func(selector string) {
		p.Eval(fmt.Sprintf(`document.querySelector(%q).focus()`, selector), nil)
		p.Press("Enter")
	}
	want := func(after, selector string) {
		t.Helper()
		var focused struct {
			Matches bool
			Element string
		}
		p.Eval(settled, nil) // the browser takes the focus from a hidden or disabled element when it draws
		p.Eval(fmt.Sprintf(`({matches: document.activeElement.matches(%q), element: document.activeElement.cloneNode().outerHTML})`, selector), &focused)
		if !focused.Matches {
			t.Errorf("after %s, %s has the focus, want %s", after, focused.Element, selector)
		}
	}
	is := func(condition string) (holds bool) {
		p.Eval(condition, &holds)
		return holds
	}

	enter(`#scenes button[value="leader-lost"]`)
	p.Eval(`page.go(5)`, nil)
	if p.Press(" "); !is(`page.playing && page.step >= 5`) {
		t.Error("the space bar does not play the chosen scene")
	}

	p.Eval(`page.openScene(page.scene)`, nil)
	enter("#onward")
	want("Start", "#onward")
	if p.Press(" "); is(`page.playing`) {
		t.Error("the space bar does not pause after Start")
	}
	p.Eval(`page.openScene(page.scenes.at(-1)); $("onward").focus(); page.go(page.scene.steps)`, nil)
	want("the end of the last scene", "#play")

	enter(`#fresh button[value="3"]`)
	p.Eval(`before = page.run`, nil)
	if p.Press(" "); !is(`page.run === before && !page.playing`) {
		t.Error("the space bar does not pause a new cluster")
	}

	p.Eval(`page.openScene(page.scenes.find((s) => s.name === "leader-lost"))`, nil)
	enter("#replay")
	p.Eval(`before = page.run`, nil)
	if p.Press(" "); !is(`page.run === before && !page.playing`) {
		t.Error("the space bar does not pause a replay")
	}
	enter("#moment")
	want("Show the moment", "#onward")

	enter(`#breaks button[value="ignore-votes"]`)
	p.Wait(`page.run !== before`)
	want("a search", "#onward")

	p.Eval(`realFind = paxos.find; paxos.find = () => '{"tried": 1}'`, nil)
	enter(`#breaks button[value="early-reply"]`)
	want("the start of a search", "#message button")
	p.Press("Enter")
	want("Stop", "#onward")
	p.Eval(`paxos.find = realFind`, nil)

	p.Eval(`page.openScene(page.scenes[0], 2); document.querySelector(".flying").focus(); page.go(0)`, nil)
	want("the end of a message", "#onward")
	p.Eval(`page.go(2)`, nil)
	enter(".flying")
	p.Press("Enter") // Drop
	p.Eval(`page.go(page.step + 9)`, nil)
	want("Drop", "#play")
	p.Eval(`page.open({seed: 1, servers: 3}, {play: false}); document.querySelector(".server").focus(); page.open({seed: 1, servers: 5}, {play: false})`, nil)
	want("a change of the servers", "#play")
	p.Eval(`document.activeElement.blur()`, nil)
}
