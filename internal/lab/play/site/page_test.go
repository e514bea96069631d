//go:build integration

package site

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/play"
	"paxos/internal/lab/testutil/chromium"
	"paxos/internal/lab/testutil/needs"
)

// The page as people use it, in one browser.
func TestThePage(t *testing.T) {
	needs.LongRun(t)
	b := chromium.Start(t)
	files, err := New(t.Context(), func(what string) { t.Log(what) })
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewServer(files)
	t.Cleanup(s.Close)

	first := b.Open(t)
	first.Go(s.URL)
	first.Wait(`page?.state`)
	// open returns the page as if it had just been opened with an address.
	open := func(t *testing.T, fragment string) *chromium.Page {
		p := first.For(t)
		p.Eval(fmt.Sprintf(`$("menu").hidePopover(); location.replace("#" + %q); page.address = null; page.followAddress()`, fragment), nil)
		return p
	}

	t.Run("scenes play through", func(t *testing.T) {
		p := open(t, "")
		var names []string
		p.Eval(`page.scenes.map((s) => s.name)`, &names)
		if len(names) < 6 {
			t.Fatalf("the scenes are %q", names)
		}
		for _, name := range names {
			p.Click(`#scenes button[value="` + name + `"]`)
			var end struct {
				Steps, Want int
				Violation   any
				Onward      bool
				Address     string
			}
			p.Eval(`(() => {
				for (let step = page.scene.from; step <= page.run.last; step++) page.go(step);
				return {steps: page.step, want: page.scene.steps, violation: page.run.states[page.step].violation ?? null, address: location.hash};
			})()`, &end)
			if end.Steps < end.Want-1 || end.Violation != nil || end.Address != "#scene="+name {
				t.Errorf("scene %s: %+v", name, end)
			}
		}
	})

	t.Run("a run that breaks a rule is found, and stops at the cause", func(t *testing.T) {
		p := open(t, "")
		p.Click(`#breaks button[value="ignore-votes"]`)
		p.Wait(`page.broken`)
		var shared string
		p.Eval(`page.address`, &shared)
		if note := open(t, shared).Text("#note"); !strings.Contains(note, "is switched off") {
			t.Errorf("a shared link has the explanation %q", note)
		}
		p.Click("#moment")
		stopsAtCauseAndViolation(t, p)
		p.CheckLooks("ignore-votes")
	})

	t.Run("the stage alone shows why the leader has no choice", func(t *testing.T) { showsTheArgument(t, open(t, "")) })
	t.Run("one click replays a scene without rule 5", func(t *testing.T) { replaysWithoutRule5(t, open(t, "scene=leader-lost")) })
	t.Run("a step lasts until its sentence is read", func(t *testing.T) { pacesByReadingTime(t, open(t, "scene=leader-lost")) })
	t.Run("terms are defined where they first appear", func(t *testing.T) { definesTerms(t, open(t, "")) })
	t.Run("the cards and the grid stay on the screen", func(t *testing.T) { staysOnTheScreen(t, open(t, "")) })
	t.Run("a scene waits for its reader", func(t *testing.T) { waitsForTheReader(t, open(t, "")) })
	t.Run("a message can be read, dropped and delayed", func(t *testing.T) { handlesMessages(t, open(t, "scene=normal&step=2")) })
	t.Run("nothing overlaps", func(t *testing.T) { nothingOverlaps(t, open(t, "")) })
	t.Run("no callout is left out", func(t *testing.T) { keepsEveryCallout(t, open(t, "")) })
	t.Run("a phone shows what a button says", func(t *testing.T) { showsMessagesOnAPhone(t, open(t, "")) })
	t.Run("the focus stays where the space bar plays", func(t *testing.T) { keepsTheFocus(t, open(t, "")) })

	t.Run("a search can be stopped", func(t *testing.T) {
		p := open(t, "")
		p.Eval(`realFind = paxos.find; paxos.find = () => '{"tried": 1}'`, nil)
		p.Click(`#breaks button[value="early-reply"]`)
		p.Click(`#message button`)
		p.Wait(`document.getElementById("message").hidden`)
		p.Eval(`paxos.find = realFind`, nil)
	})

	t.Run("a shared address repeats the run", func(t *testing.T) {
		p := open(t, "")
		p.Eval(`page.go(12); page.act({do: "submit", server: 2, value: "+ & # %20 „ü“"}); page.act({do: "crash", server: 1}); page.go(60)`, nil)
		const narrated = `({step: page.step, sentences: page.run.states.slice(0, page.step + 1).map((s) => s.at + s.text)})`
		var first, second struct {
			Step      int
			Sentences []string
		}
		p.Eval(narrated, &first)
		p.Eval(`copied = ""; navigator.clipboard.writeText = async (text) => { copied = text; }`, nil) // reading needs a permission
		p.Click("#share")
		p.Wait(`copied`)
		var address string
		p.Eval(`copied`, &address)
		_, fragment, _ := strings.Cut(address, "#")
		other := b.Open(t)
		other.Go(s.URL + "/#" + fragment)
		other.Wait(`page?.state`)
		other.Eval(narrated, &second)
		if fmt.Sprint(first) != fmt.Sprint(second) || first.Step < 15 {
			t.Errorf("the run was\n%+v\nand is\n%+v", first, second)
		}

		other.Eval(`location.hash = "#scene=rivals&step=20"`, nil)
		other.Wait(`page.scene?.name === "rivals" && page.step === 20 && !page.playing`)
	})

	t.Run("an action in the past begins a new future", func(t *testing.T) {
		p := open(t, "scene=normal&step=6")
		var before, after []string
		const narrated = `page.run.states.map((s) => s.text)`
		p.Eval(narrated, &before)
		p.Eval(`page.act({do: "restart", server: 1})`, nil) // it runs already
		if p.Eval(narrated, &after); !slices.Equal(before, after) {
			t.Errorf("an impossible action has changed the run from\n%q\nto\n%q", before, after)
		}
		p.Eval(`page.act({do: "crash", server: 1})`, nil)
		if p.Eval(narrated, &after); !slices.Equal(before[:7], after[:7]) || !strings.Contains(after[7], "server 1 is killed") {
			t.Errorf("the run was\n%q\nand is\n%q", before, after)
		}
	})

	t.Run("a run of the simulator can be watched", func(t *testing.T) {
		p := open(t, `run={"seed":7,"simulator":{"shape":"servers","faults":null}}`)
		p.Eval(`page.play(false)`, nil)
		p.Wait(`document.getElementById("time").max > 100`) // the timeline grows by itself
		if got := p.Text("#title"); got != "Run 7 of the simulator" {
			t.Errorf("the title is %q", got)
		}
		var offers int
		p.Click(".server")
		if p.Eval(`[...document.querySelectorAll("#menu button, #submit button")].filter((b) => b.checkVisibility({visibilityProperty: true})).length`, &offers); offers > 0 {
			t.Errorf("the page offers %d actions, which a run of the simulator does not take", offers)
		}
	})

	t.Run("values are text", func(t *testing.T) {
		p := open(t, "")
		const value = `<img src=x onerror=alert(1)>`
		p.Click("#value")
		p.Type(value)
		p.Press("Enter")
		p.Eval(`page.go(page.run.last)`, nil)
		var images int
		if p.Eval(`document.images.length`, &images); images > 0 || !strings.Contains(p.Text(".story"), value) {
			t.Errorf("%d images; the page says %q", images, p.Text(".story"))
		}
		p.Eval(`page.go(2)`, nil)
		checkColours(t, p, value, ".server", ".flying", "#sentence", "#grid")
	})

	t.Run("a damaged address leaves a working page", func(t *testing.T) {
		fresh, err := json.Marshal(play.Setup{Seed: 7, Servers: 99})
		if err != nil {
			t.Fatal(err)
		}
		p := open(t, "run=%7B")
		p.Wait(`document.getElementById("message").innerText.includes("damaged")`)
		for _, fragment := range []string{"#run=null", "#run=7", "#scene=none", "#%", "#run=" + url.QueryEscape(string(fresh))} {
			p.Eval(fmt.Sprintf(`say(""); location.hash = %q`, fragment), nil)
			p.Wait(`document.getElementById("message").innerText.includes("damaged")`)
			p.Wait(`page.scene === page.scenes[0]`)
		}
		p.Eval(`location.hash = '#run={"servers":3,"actions":[{"do":"<b>"}]}'`, nil)
		p.Wait(`document.getElementById("message").innerText.includes("<b>")`)
	})

	t.Run("the keyboard is enough", func(t *testing.T) {
		p := open(t, "")
		p.Eval(`page.play(false); document.querySelector(".server").focus()`, nil)
		p.Press("Enter")
		p.Wait(`document.activeElement.closest("#menu")`)
		p.Eval(`document.querySelector("#menu .row button").focus()`, nil)
		p.Press("Enter")
		p.Wait(`document.querySelector("#menu h2").textContent.startsWith("Link")`)
		p.Press("Escape")
		p.Wait(`document.activeElement.classList.contains("server")`)
		p.Eval(`document.activeElement.blur()`, nil)
		for _, key := range []string{"ArrowRight", "ArrowRight", "ArrowLeft"} {
			p.Eval(`before = page.step`, nil)
			p.Press(key)
			p.Wait(`page.step === before + ` + map[string]string{"ArrowRight": "1", "ArrowLeft": "-1"}[key])
		}
	})

	t.Run("each of several quick key presses counts", func(t *testing.T) {
		p := open(t, "scene=normal&step=2")
		p.Wait(`page.step === 2`)
		p.Eval(`for (const key of ["Right", "Right", "Right", "Left", "Right", "Right"]) dispatchEvent(new KeyboardEvent("keydown", {key: "Arrow" + key}))`, nil)
		p.Wait(`!page.single`)
		var step int
		if p.Eval(`page.step`, &step); step != 6 {
			t.Errorf("five steps forward and one back lead from step 2 to %d", step)
		}
	})

	t.Run("with reduced motion, messages do not fly", func(t *testing.T) {
		p := open(t, "scene=normal&step=2")
		defer p.Prefer("prefers-reduced-motion", "no-preference")
		for motion, want := range map[string]bool{"no-preference": true, "reduce": false} {
			p.Prefer("prefers-reduced-motion", motion)
			var moves bool
			p.Eval(`(() => {
				const seen = new Set(), fly = page.stage.fly;
				page.stage.fly = (progress) => page.state.flying.forEach((m) => seen.add(progress(m)));
				for (let step = 0; step < 20; step++) { page.go(step); }
				page.stage.fly = fly;
				return seen.size > 1;
			})()`, &moves)
			if moves != want {
				t.Errorf("%s: messages move: %v", motion, moves)
			}
		}
	})

	t.Run("seven servers are drawn", func(t *testing.T) {
		p := open(t, "")
		p.Click(`#fresh button[value="7"]`)
		var got [2]float64
		p.Eval(`(async () => {
			const times = [], tick = page.tick.bind(page);
			page.tick = (seconds) => {
				const begun = performance.now();
				tick(seconds);
				document.body.offsetHeight; // computes the layout
				times.push(performance.now() - begun);
			};
			for (const value of "abcdefgh") page.act({do: "submit", server: 1, value});
			page.run.reach(200);
			const most = Math.max(...page.run.states.map((s) => s.flying.length));
			page.go(page.run.states.findIndex((s) => s.flying.length === most), true);
			while (times.length < 100) await new Promise(requestAnimationFrame);
			return [times.sort((a, b) => a - b)[95], most];
		})()`, &got)
		t.Logf("with up to %.0f messages in flight, 95 of 100 frames take less than %.1f ms", got[1], got[0])
		p.Wait(`document.querySelectorAll(".server").length === 7`)
		p.CheckLooks("seven")
	})

	t.Run("separate roles can be watched", func(t *testing.T) {
		p := open(t, `run={"seed":1,"simulator":{"steps":2000,"shape":"roles","faults":null}}`)
		p.Eval(`page.play(false); page.run.reach(120); page.go(120)`, nil)
		for _, want := range []string{"Proposer 1", "Acceptor 1", "Learner 1"} {
			if got := p.Text(".stage"); !strings.Contains(got, want) {
				t.Errorf("no %s in %q", want, got)
			}
		}
		p.CheckLooks("roles")
	})

	t.Run("exported files need no server, and link to the rules", func(t *testing.T) {
		dir, p := t.TempDir(), b.Open(t)
		if err := files.Export(dir); err != nil {
			t.Fatal(err)
		}
		p.Go("file://" + dir + "/index.html")
		p.Wait(`page?.state`)
		var shown float64
		p.Eval(`performance.now()`, &shown)
		t.Logf("the first view took %.0f ms; the program has %d bytes as a script", shown, len(files["paxos.wasm.js"]))
		var link string
		p.Eval(`page.play(false); page.run.reach(30); page.go(page.run.states.findIndex((s) => s.rule === 4)); $("rule").querySelector("a").href`, &link)
		p.Go(link)
		if got := p.Text(":target"); !strings.HasPrefix(got, "Quorums count distinct acceptors.") {
			t.Errorf("%s leads to %q", link, got)
		}
		p.CheckLooks("rules")
	})

	if all := first.Complaints(); len(all) > 0 {
		t.Errorf("the page's console has %q", all)
	}
	for _, address := range first.Requests() {
		if !strings.HasPrefix(address, s.URL) && !strings.HasPrefix(address, "data:") && address != "about:blank" {
			t.Errorf("the page requests %s", address)
		}
	}
}
