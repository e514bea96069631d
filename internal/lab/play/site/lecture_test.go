//go:build integration

package site

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/chromium"
	"paxos/internal/lab/testutil/size"
)

// settled is a promise that resolves when the browser has drawn the page at its present size.
const settled = `new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))`

func waitsForTheReader(t *testing.T, p *chromium.Page) {
	p.Click(`#scenes button[value="leader-lost"]`)
	var notes []struct{ Step int }
	p.Eval(`page.scene.notes`, &notes)
	p.Eval(`page.tick(60)`, nil)
	p.Wait(`page.step === 0 && $("note").textContent === page.scene.text`)
	for _, n := range notes {
		p.Press(" ") // which must not press the scene's button again
		p.Eval(`page.tick(60); page.tick(60)`, nil)
		p.Wait(fmt.Sprintf(`page.step === %d && !page.playing`, n.Step))
	}

	p.Eval(`page.openScene(page.scenes.find((s) => s.name === "election"), 1)`, nil)
	var left []float64
	p.Eval(`page.play(true); [0, 1, 1].map((seconds) => { page.tick(seconds); return parseFloat(document.querySelector(".server .timer.runs").style.getPropertyValue("--left")); })`, &left)
	if left[0] <= left[1] || left[1] <= left[2] {
		t.Errorf("an election timer shows %v", left)
	}
}

func handlesMessages(t *testing.T, p *chromium.Page) {
	for i, want := range []string{"Accept from server 3 to server 1 is lost", "Accept from server 3 to server 2 is delayed"} {
		p.Click(".flying")
		if fields := strings.Join(strings.Fields(p.Text("#menu dl")), " "); !strings.Contains(fields, "Ballot 1.3 Instance 1 Value apple") {
			t.Errorf("the fields are %q", fields)
		}
		p.Eval(fmt.Sprintf(`document.querySelectorAll("#menu .choice")[%d].click(); page.resume = false; page.play(false)`, i), nil)
		if got := p.Text("#sentence"); !strings.Contains(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// overlaps returns what is wrong with the stage as it is drawn.
const overlaps = `() => {
	const stage = $("stage").getBoundingClientRect(), wrong = [];
	const all = [...document.querySelectorAll(".server, .flying, .callout")].map((e) => [e.getAttribute("aria-label") ?? e.textContent, e.getBoundingClientRect(), e.scrollWidth]);
	for (const [i, [name, a, text]] of all.entries()) {
		if (!a.width || a.left < stage.left - 1 || a.right > stage.right + 1 || a.top < stage.top - 1 || a.bottom > stage.bottom + 1) wrong.push(name + " is not on the stage");
		if (text > a.width + 1) wrong.push("the text of " + name + " is too wide");
		for (const [other, b] of all.slice(0, i)) {
			if (a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom) wrong.push(name + " covers " + other);
		}
	}
	return wrong.map((text) => page.story.title + ", step " + page.step + ": " + text);
}`

// nothingOverlaps checks a sample of the first 60 steps of every scene, and seven servers. With TEST_PICTURES it saves the steps with notes.
func nothingOverlaps(t *testing.T, p *chromium.Page) {
	defer p.Size(1280, 900)
	p.Eval(`overlaps = `+overlaps+`; null`, nil)
	widths := map[int]float64{}
	for _, screen := range [][2]int{{1920, 1080}, {1024, 768}, {390, 844}} {
		p.Eval(`page.openScene(page.scenes[0], 3)`, nil)
		p.Size(screen[0], screen[1])
		var got struct {
			Wrong []string
			Width float64
			Back  bool
		}
		p.Eval(`(async () => {
			await `+settled+`;
			const wrong = overlaps(); // after the resize, without a step
			const width = document.querySelector(".server").offsetWidth;
			const walk = async (from, to) => {
				await `+settled+`;
				for (let step = from; step <= to; step += `+fmt.Sprint(size.Stride(4))+`) {
					page.go(step);
					if (step % 3 === 2) { // between two steps
						page.shown += 0.3;
						page.draw();
					}
					wrong.push(...overlaps());
				}
			};
			for (const scene of page.scenes) {
				page.openScene(scene);
				await walk(scene.from, Math.min(scene.steps, scene.from + 60));
			}
			page.open({seed: 1, servers: 7, actions: [{step: 0, do: "submit", server: 1, value: "apple"}]}, {play: false});
			await walk(0, 25);
			return {wrong: wrong.slice(0, 5), width, back: $("back").checkVisibility()};
		})()`, &got)
		if widths[screen[0]] = got.Width; len(got.Wrong) > 0 || !got.Back {
			t.Errorf("%v: %+v", screen, got)
		}
		savePictures(p, screen[0])
	}
	if widths[1920] < 1.4*widths[1024] {
		t.Errorf("the widths of a card are %v", widths)
	}
}

func savePictures(p *chromium.Page, width int) {
	dir := os.Getenv("TEST_PICTURES")
	if dir == "" {
		return
	}
	p.Eval(`page.go(14)`, nil)
	p.Picture(filepath.Join(dir, fmt.Sprintf("seven-%d.png", width)))
	var notes []struct {
		Scene string
		Step  int
	}
	p.Eval(`page.scenes.flatMap((s) => s.notes.map((n) => ({scene: s.name, step: n.step})))`, &notes)
	for _, n := range notes {
		p.Eval(fmt.Sprintf(`page.openScene(page.scenes.find((s) => s.name === %q), %d); `+settled, n.Scene, n.Step), nil)
		p.Picture(filepath.Join(dir, fmt.Sprintf("%s-%d-%d.png", n.Scene, n.Step, width)))
	}
}
