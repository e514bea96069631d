//go:build integration

package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/testutil/chromium"
	"paxos/internal/lab/testutil/needs"
	"paxos/internal/node"
	"paxos/proposer"
	"paxos/protocol"
)

// The page as people use it, in one browser.
func TestThePage(t *testing.T) {
	b := chromium.Start(t)
	quick := Options{Limits: Limits{Shutdown: 10 * time.Millisecond}} // the browser keeps unused connections
	open := func(t *testing.T, f *testServer) *chromium.Page {
		p := b.Open(t)
		p.Go("http://" + f.addr)
		t.Cleanup(func() {
			for _, address := range p.Requests() {
				if address != "about:blank" && !strings.HasPrefix(address, "http://"+f.addr+"/") && !strings.HasPrefix(address, "data:") {
					t.Errorf("the page requests %s", address)
				}
			}
		})
		return p
	}
	sound := func(t *testing.T, p *chromium.Page) {
		if all := p.Complaints(); len(all) > 0 {
			t.Errorf("the page's console has %q", all)
		}
	}

	t.Run("appended text stays text", func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), quick)
		p := open(t, f)
		p.Wait(`!document.getElementById("cluster").hidden`)
		for i, value := range []string{`<img src=x onerror="document.title='markup'">`, "-12345678901234567890123", "</script><script>alert(1)</script>", "007"} {
			p.Click("#value")
			p.Type(value)
			p.Press("Enter")
			p.Wait(fmt.Sprintf(`document.querySelectorAll("#entries li").length === %d`, i+1))
		}
		p.CheckLooks("server")
		want := strings.Join([]string{"3", `"007"`, "2", `"</script><script>alert(1)</script>"`, "1", "-12345678901234567890123", "0", `"<img src=x onerror=\"document.title='markup'\">"`}, "\n")
		if got := p.Text("#entries"); got != want {
			t.Errorf("the page shows\n%s\nwant\n%s", got, want)
		}
		sound(t, p)
	})

	t.Run("trimmed entries leave the page", func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), quick)
		f.post("/v1/list", `{"values": ["a", "b", "c"]}`)
		p := open(t, f)
		p.Wait(`document.querySelectorAll("#entries li").length === 3`)
		f.post("/v1/retention", `{"max_entries": 2}`)
		f.post("/v1/list", `{"values": ["d", "e", "f"]}`)
		p.Wait(`document.getElementById("first").innerText === "4" && document.getElementById("entries").innerText === '5\n"f"\n4\n"e"'`)
		if got := p.Text("#retention"); !strings.Contains(got, "2 entries") {
			t.Errorf("the policy is %q", got)
		}
		sound(t, p)
		// With an old status, the page is overtaken.
		p.Eval(`next = 0; document.getElementById("entries").replaceChildren(); showEntries(0, 6).then(() => { shown = next })`, nil)
		p.Wait(`window.shown === 6`)
	})

	t.Run("a bad link has its round trip and backlog", func(t *testing.T) {
		p := open(t, serverWithBadLinks(t, quick))
		p.Wait(`!document.getElementById("cluster").hidden`)
		for selector, want := range map[string]string{
			"#state":                   "a bad link to 2 of 4 peers",
			"#warnings":                "server 3 is bad: round trip 2.5 s, backlog 5.0 KB",
			"#members tr:nth-child(3)": "bad",
		} {
			if got := p.Text(selector); !strings.Contains(got, want) {
				t.Errorf("%s is %q, want %q in it", selector, got, want)
			}
		}
		p.CheckLooks("server-links")
		sound(t, p)
	})

	t.Run("a follower needs only its leader", func(t *testing.T) {
		e := newLinkedEngine(1, 1, 1, 1)
		e.SetLeader(2)
		p := open(t, newTestServer(t, e.fakeEngine, Options{Limits: quick.Limits, PeerStatus: func() []PeerStatus {
			return []PeerStatus{{ID: 2, Connected: true}, {ID: 3}, {ID: 4}, {ID: 5}}
		}}))
		p.Wait(`!document.getElementById("cluster").hidden`)
		if got, want := p.Text("#state"), "Server 2 leads, but this server reaches only 2 of 5 voters."; got != want {
			t.Errorf("the page says %q, want %q", got, want)
		}
	})

	t.Run("the leader warns of a follower below its reserve", func(t *testing.T) {
		e := newLinkedEngine(1, 1)
		e.Followers = []proposer.Follower{{ID: 2}, {ID: 3, Low: true}}
		p := open(t, newTestServer(t, e.fakeEngine, Options{Limits: quick.Limits, PeerStatus: func() []PeerStatus {
			return []PeerStatus{{ID: 2, Connected: true}, {ID: 3, Connected: true}}
		}}))
		p.Wait(`!document.getElementById("cluster").hidden`)
		for selector, want := range map[string]string{
			"#state":    "but disk space is low on server 3.",
			"#warnings": "The disk of server 3 is nearly full",
			"#cluster":  "A connected server may still be unhealthy",
		} {
			if got := p.Text(selector); !strings.Contains(got, want) {
				t.Errorf("%s is %q, want %q in it", selector, got, want)
			}
		}
	})

	t.Run("a stuck server says so", func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), quick)
		p := open(t, f)
		p.Wait(`document.querySelector("#state.good")?.innerText === "Server 1 leads, and 1 of 1 voters are connected."`)
		f.engine.SetUnanswered(time.Minute)
		p.Wait(`document.querySelector("#state.bad") !== null && document.getElementById("warnings").innerText.includes("The event loop is stuck")`)
	})

	t.Run("what is wrong comes with its remedy", func(t *testing.T) {
		engine := newFakeEngine()
		engine.Members = []node.Member{{ID: 1, Address: "127.0.0.1:5000", Voter: true}, {ID: 2, Address: "127.0.0.1:5001", Voter: true}, {ID: 3, Address: "127.0.0.1:5002", Voter: true}}
		engine.Followers = []proposer.Follower{{ID: 1, Applied: 1}, {ID: 2, Applied: 1}}
		engine.SetStale(time.Hour)
		f := newTestServer(t, engine, Options{Limits: quick.Limits, PeerStatus: func() []PeerStatus {
			return []PeerStatus{{ID: 2, Address: "127.0.0.1:5001", Connected: true}, {ID: 3, Address: "127.0.0.1:5002"}}
		}})
		p := open(t, f)
		p.Wait(`document.querySelectorAll("#warnings .message").length === 2`)
		if got, want := p.Text("#state"), "This server cannot do its part."; got != want {
			t.Errorf("the page says %q, want %q", got, want)
		}
		for _, want := range []string{"Server 3 (127.0.0.1:5002) is not connected.", "paxos member replace FILE 3 HOST:PORT", "1 h 0 min ago"} {
			if got := p.Text("#warnings"); !strings.Contains(got, want) {
				t.Errorf("the warnings %q lack %q", got, want)
			}
		}
		if got := p.Text("#members"); !strings.Contains(got, "2\t127.0.0.1:5001\tfollower\t1\t0\tgood") || !strings.Contains(got, "3\t127.0.0.1:5002\tunreachable\t–\t–\tnone") {
			t.Errorf("the members are\n%s", got)
		}
		p.Eval(`row = document.querySelector("#members tr"); asked = performance.getEntriesByType("resource").length`, nil)
		p.Wait(`performance.getEntriesByType("resource").length > asked + 1`)
		var stays bool
		if p.Eval(`row.isConnected`, &stays); !stays {
			t.Error("a refresh replaces the table, and ends a selection in it")
		}
		sound(t, p)
	})

	t.Run("a witness shows no list, and members of other kinds have their own remedy", func(t *testing.T) {
		engine := newFakeEngine()
		engine.Members = []node.Member{
			{ID: 3, Address: "127.0.0.1:5002", Voter: true, Kind: protocol.KindWitness}, // this server
			{ID: 1, Address: "127.0.0.1:5000", Voter: true}, {ID: 4, Address: "127.0.0.1:5003", Kind: protocol.KindLearner},
		}
		f := newTestServer(t, engine, Options{Limits: quick.Limits, Witness: true, PeerStatus: func() []PeerStatus {
			return []PeerStatus{{ID: 1, Address: "127.0.0.1:5000", Connected: true}, {ID: 4, Address: "127.0.0.1:5003"}}
		}})
		p := open(t, f)
		p.Wait(`!document.getElementById("cluster").hidden && document.getElementById("list").hidden`)
		if got := p.Text("#members"); !strings.Contains(got, "127.0.0.1:5002\twitness") || !strings.Contains(got, "127.0.0.1:5003\tlearner") {
			t.Errorf("the members are\n%s", got)
		}
		if got := p.Text("#warnings"); !strings.Contains(got, "paxos member add FILE HOST:PORT --learner") {
			t.Errorf("the warnings are %q", got)
		}
		sound(t, p)
	})

	t.Run("without the token it shows only whether the server works", func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Limits: quick.Limits, Token: "secret"})
		if code, _, answer := f.call("POST", "/v1/list", `{"value": "private"}`, "Authorization: Bearer secret"); code != http.StatusOK {
			t.Fatal(answer)
		}
		p := open(t, f)
		p.Wait(`!document.getElementById("unlock").hidden && document.getElementById("state").classList.contains("good")`)
		var all string
		p.Eval(`document.body.innerText`, &all)
		if strings.Contains(all, "private") || strings.Contains(all, "127.0.0.1") || strings.Contains(all, "Append") {
			t.Errorf("without the token the page shows %q", all)
		}
		p.Click("#token")
		p.Type("wrong")
		p.Press("Enter")
		p.Wait(`!document.getElementById("refused").hidden`)
		p.Click("#token")
		p.Type("secret")
		p.Press("Enter")
		p.Wait(`document.getElementById("entries").innerText.includes("private")`)
	})

	t.Run("with public reads it is read-only until it has the token", func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Limits: quick.Limits, Token: "secret", PublicReads: true})
		if code, _, answer := f.call("POST", "/v1/list", `{"value": "public"}`, "Authorization: Bearer secret"); code != http.StatusOK {
			t.Fatal(answer)
		}
		const readOnly = `document.getElementById("entries").innerText.includes("public") && document.body.innerText.includes("read-only") &&
			!document.getElementById("append").checkVisibility()`
		p := open(t, f)
		p.Wait(readOnly)
		p.CheckLooks("server-read-only")
		p.Click("#token")
		p.Type("wrong")
		p.Press("Enter")
		p.Wait(`!document.getElementById("refused").hidden && ` + readOnly)
		p.Click("#token")
		p.Type("secret")
		p.Press("Enter")
		p.Wait(`document.getElementById("append").checkVisibility() && !document.getElementById("unlock").checkVisibility()`)
	})
}

// startNginx starts nginx with its default settings in front of f, under the prefix /paxos/, and returns that URL.
func startNginx(t *testing.T, f *testServer) string {
	return "http://" + needs.Nginx(t, "server { listen 80; location /paxos/ { proxy_pass http://"+f.addr+"/; } }") + "/paxos/"
}

func TestBrowsersBehindNginx(t *testing.T) {
	b := chromium.Start(t)

	t.Run("the page works under a prefix", func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		p := b.Open(t)
		p.Go(strings.TrimSuffix(startNginx(t, f), "/"))
		p.Wait(`!document.getElementById("cluster").hidden`)
		p.Click("#value")
		p.Type("7")
		p.Press("Enter")
		p.Wait(`document.getElementById("entries").innerText === "0\n7"`)
	})

	t.Run("an EventSource misses nothing when its server refuses it for a while", func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Limits: Limits{MaxStale: 50 * time.Millisecond}}) // so that the watch ends soon
		p := b.Open(t)
		p.Go(startNginx(t, f))
		p.Eval(`seen = []; ends = 0; source = new EventSource("v1/watch");
			source.onmessage = (e) => seen.push(e.lastEventId + "=" + e.data); source.onerror = () => ends++; 0`, nil)
		p.Wait(`source.readyState === EventSource.OPEN`)
		f.engine.SetStale(time.Hour)
		p.Wait(`ends >= 2`) // the end of the watch, and a refusal
		f.post("/v1/list", `{"values": [7, 8]}`)
		f.engine.SetStale(0)
		p.Wait(`seen.join() === "0=7,1=8"`)
		f.post("/v1/list", `{"value": 9}`)
		p.Wait(`seen.join() === "0=7,1=8,2=9"`)
	})
}
