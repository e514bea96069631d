//go:build integration

package site

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/chromium"
)

// screens are a projector, a laptop and a phone.
var screens = [][2]int{{1920, 1080}, {1366, 768}, {390, 844}}

// resize sets the size of the window, and waits until the page has adapted to it.
func resize(p *chromium.Page, size [2]int) {
	p.Size(size[0], size[1])
	p.Eval(settled, nil)
}

// openKeyStep shows the step of a scene at which the leader must propose a value that it does not want.
func openKeyStep(p *chromium.Page, scene string) {
	p.Eval(fmt.Sprintf(`page.openScene(page.scenes.find((s) => s.name === %q)); page.go(page.keyStep().step); `+settled, scene), nil)
}

// playOn lets the player run until it stops by itself.
const playOn = `for (let i = 0; i < 1000 && page.playing; i++) page.tick(5)`

func showsTheArgument(t *testing.T, p *chromium.Page) {
	defer p.Size(1280, 900)
	for _, c := range []struct {
		scene, must string
		outlines    string // the servers inside each
		shared      string
		callouts    []string
	}{
		{"leader-lost", "apple", "[[2 3] [1 2]]", "[2]", []string{
			"A majority voted for apple 1.3", "A majority promised ballot 2.1",
			"This server is in both and reports apple 1.3", "The leader has no choice it must propose apple",
		}},
		{"two-votes", "pear", "[[1 2 3] [1 4 5]]", "[1]", []string{
			"A majority may have voted for pear 2.1", "A majority promised ballot 3.5", "A lower ballot loses apple 1.4",
			"This server is in both and reports pear 2.1", "The leader has no choice it must propose pear",
		}},
	} {
		openKeyStep(p, c.scene)
		for _, size := range append(screens, smallPhone) {
			resize(p, size)
			var got struct {
				Outlines [][]int
				Shared   []int
			}
			p.Eval(`(() => {
				const ids = (is) => [...page.stage.cards.values()].filter(is).map((card) => card.id);
				return {
					outlines: [...document.querySelectorAll(".outline")].map((path) => ids(({box}) => path.isPointInFill(new DOMPoint(box.x, box.y)))),
					shared: ids((card) => card.root.matches(".shared")),
				};
			})()`, &got)
			if fmt.Sprint(got.Outlines) != c.outlines || fmt.Sprint(got.Shared) != c.shared {
				t.Errorf("%s, %v: %+v", c.scene, size, got)
			}
			stage := strings.Join(strings.Fields(p.Text("#stage")), " ")
			for _, want := range c.callouts {
				if !strings.Contains(stage, want) {
					t.Errorf("%s, %v: the stage lacks %q: %s", c.scene, size, want, stage)
				}
			}
		}
		checkColours(t, p, c.must, ".server", ".flying", ".callout", "#sentence", "#grid")
	}
	openKeyStep(p, "leader-lost")
	saveStage(p, "play.png")
}

// checkColours checks that a value has one colour in some places, and that no other value on the page has that colour.
func checkColours(t *testing.T, p *chromium.Page, value string, places ...string) {
	t.Helper()
	var chips []struct{ Value, Colour, Place string }
	p.Eval(fmt.Sprintf(`%q.split(",").flatMap((place) => [...document.querySelectorAll(place + " :is(.chip b, mark)")].map((e) => (
		{place, value: e.textContent, colour: getComputedStyle(e).getPropertyValue("--value")})))`, strings.Join(places, ",")), &chips)
	colour := ""
	for _, c := range chips {
		if c.Value == value {
			colour = c.Colour
			places = slices.DeleteFunc(places, func(place string) bool { return place == c.Place })
		}
	}
	if colour == "" || len(places) > 0 {
		t.Fatalf("%q has the colour %q, and is missing in %q", value, colour, places)
	}
	for _, c := range chips {
		if (c.Value == value) != (c.Colour == colour) {
			t.Errorf("%q has the colour %s, and there is %+v", value, colour, c)
		}
	}
}

// saveStage writes a picture of only the sentence and the stage, if TEST_PICTURES names a folder. These are the pictures in docs.
func saveStage(p *chromium.Page, name string) {
	dir := os.Getenv("TEST_PICTURES")
	if dir == "" {
		return
	}
	p.Prefer("prefers-color-scheme", "light")
	p.Eval(`document.documentElement.style.fontSize = "16px";
		document.body.style.cssText = "display: flex; min-height: 0";
		document.querySelector("main").style.cssText = "flex: 1; padding: 2rem";
		for (const e of document.querySelectorAll("body > :not(main), #submit")) e.style.display = "none"`, nil)
	resize(p, [2]int{1360, 840})
	p.Picture(filepath.Join(dir, name))
	p.Eval(`for (const e of document.querySelectorAll("html, body, body > *, #submit")) e.style.cssText = ""`, nil)
}

func replaysWithoutRule5(t *testing.T, p *chromium.Page) {
	defer p.Size(1280, 900)
	p.Click("#replay")
	p.Eval(playOn, nil)
	if stage := p.Text("#stage"); !strings.Contains(stage, "but reports no vote") {
		t.Errorf("the stage shows %q", stage)
	}
	stopsAtCauseAndViolation(t, p)
	saveStage(p, "play-broken.png")

	p.Click("#replay")
	p.Wait(`page.scene?.name === "leader-lost"`)
	p.Click(`#scenes button[value="normal"]`)
	p.Wait(`$("replay").hidden`) // rule 5 has no effect there
}

// stopsAtCauseAndViolation checks a run without rule 5 that shows its cause.
func stopsAtCauseAndViolation(t *testing.T, p *chromium.Page) {
	t.Helper()
	var waits bool
	if p.Eval(`!page.playing && !page.state.violation`, &waits); !waits || !strings.Contains(p.Text("#note"), "ignores the vote") {
		t.Fatalf("the page waits: %t, with the note %q", waits, p.Text("#note"))
	}
	p.Click("#onward")
	p.Eval(playOn, nil)
	var values []string
	p.Eval(`[...document.querySelectorAll("#grid .wrong b, .server.wrong .vote b")].map((e) => e.textContent).sort()`, &values)
	if !slices.Equal(values, []string{"apple", "apple", "pear", "pear"}) || !strings.Contains(p.Text("#note"), "two values") {
		t.Errorf("the cards and the grid mark %q, with the note %q", values, p.Text("#note"))
	}
}

func pacesByReadingTime(t *testing.T, p *chromium.Page) {
	var steps []struct {
		Text    string
		Seconds float64
	}
	p.Eval(`page.run.states.slice(1).map((next, i) => ({text: page.run.states[i].text, seconds: next.shown - page.run.states[i].shown}))`, &steps)
	for _, s := range steps {
		if perMinute := 60 * float64(len(strings.Fields(s.Text))) / s.Seconds; perMinute > 240 || perMinute < 120 {
			t.Errorf("%.0f words a minute: %s", perMinute, s.Text)
		}
	}
	// A reader who asks for the next step has read this one.
	var step int
	if p.Eval(`page.go(8); page.next(); page.tick(1.3); page.step`, &step); step != 9 {
		t.Errorf("a single step from step 8 has reached step %d", step)
	}
}

func definesTerms(t *testing.T, p *chromium.Page) {
	var got struct{ Defined, Late []string }
	p.Eval(`(() => {
		const defined = new Set(), late = [];
		const walk = (from, to) => {
			const missing = new Set(["instance", "proposer", "acceptor", "learner"]);
			for (let step = from; step <= to; step++) {
				page.go(step);
				for (const dfn of document.querySelectorAll("#terms dfn")) missing.delete(dfn.textContent) && defined.add(dfn.textContent);
				const text = [...document.querySelectorAll("main, #note, summary")].map((e) => e.textContent).join().toLowerCase();
				for (const term of missing) if (text.includes(term)) late.push(page.story.title + ", step " + step + ": " + term);
			}
		};
		page.openScene(page.scenes[0]);
		walk(0, 8);
		const first = [...defined];
		page.openScene(page.scenes.find((s) => s.name === "leader-lost"));
		walk(0, 9);
		page.open({seed: 1, simulator: {steps: 2000, shape: "roles"}}, {play: false});
		walk(0, 0);
		return {defined: first, late};
	})()`, &got)
	if len(got.Defined) != 4 || len(got.Late) > 0 {
		t.Errorf("the first scene defines %q; used without a definition: %q", got.Defined, got.Late)
	}
}

func staysOnTheScreen(t *testing.T, p *chromium.Page) {
	defer p.Size(1280, 900)
	for name, show := range map[string]string{
		"a violation":   `page.openScene(page.scenes.find((s) => s.name === "leader-lost")); page.replay(); page.go(99)`,
		"five servers":  `page.openScene(page.scenes.find((s) => s.name === "two-votes"), 35)`,
		"seven servers": `page.open({seed: 1, servers: 7}, {play: false})`,
	} {
		p.Eval(show+`; $("rule").open = true`, nil)
		for _, size := range screens {
			resize(p, size)
			var clipped []string
			// The point at the bottom of an element belongs to another one if it is scrolled away or behind the player.
			p.Eval(`scrollTo(0, 0); [...document.querySelectorAll(".server, #grid th")].filter((e) => {
				const box = e.getBoundingClientRect();
				return !e.contains(document.elementFromPoint(box.x + box.width / 2, box.bottom - 2));
			}).map((e) => e.textContent)`, &clipped)
			if len(clipped) > 0 {
				t.Errorf("%s, %v: not on the screen: %q", name, size, clipped)
			}
		}
	}
	p.Eval(`$("rule").open = false`, nil)
}
