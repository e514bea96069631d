//go:build integration

package server

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/testutil/chromium"
	"paxos/internal/node"
	"paxos/protocol"
)

// pathFault stands between a browser and its server.
type pathFault func(w http.ResponseWriter, r *http.Request, server http.Handler)

// pageUser has the page of a server open, over a path that the test can break.
type pageUser struct {
	*chromium.Page
	t        *testing.T
	at       atomic.Pointer[testServer]
	fault    atomic.Pointer[pathFault]
	sessions atomic.Int32 // requests to open one
}

func openAsUser(t *testing.T, b *chromium.Browser, f *testServer) *pageUser {
	u := &pageUser{t: t}
	u.at.Store(f)
	u.heal()
	path := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/sessions" {
			u.sessions.Add(1)
		}
		(*u.fault.Load())(w, r, u.at.Load().server.Handler())
	}))
	t.Cleanup(path.Close) // after the tab has closed
	u.Page = b.Open(t)
	u.Go(path.URL)
	u.Wait(`!document.getElementById("cluster").hidden`)
	return u
}

// breaks applies a fault to the requests whose method and path begin with prefix.
func (u *pageUser) breaks(prefix string, fault pathFault) {
	u.fault.Store(new(pathFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if strings.HasPrefix(r.Method+" "+r.URL.Path, prefix) {
			fault(w, r, server)
		} else {
			server.ServeHTTP(w, r)
		}
	})))
}

func (u *pageUser) heal() { u.breaks("no request", nil) }

func deadServer(http.ResponseWriter, *http.Request, http.Handler) { panic(http.ErrAbortHandler) }

func frozenServer(_ http.ResponseWriter, r *http.Request, _ http.Handler) { <-r.Context().Done() }

func lostResponse(_ http.ResponseWriter, r *http.Request, server http.Handler) {
	server.ServeHTTP(httptest.NewRecorder(), r)
	panic(http.ErrAbortHandler)
}

func refusedWith(status int, reason string) pathFault {
	return func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		http.Error(w, `{"error": {"message": "the cause", `+reason+`}}`, status)
	}
}

var refusedAsCutOff = refusedWith(503, `"code": "unavailable", "outcome": "not_done"`)

// enters replaces the text in the field.
func (u *pageUser) enters(text string) {
	u.Click("#value")
	u.Eval(`document.getElementById("value").select()`, nil)
	u.Type(text)
}

// clicks clicks on the button, and expects an answer.
func (u *pageUser) clicks(answer string) {
	u.t.Helper()
	u.Click("#send")
	u.reads(answer)
}

// reads waits for the end of an append, and expects an answer.
func (u *pageUser) reads(answer string) {
	u.t.Helper()
	u.Wait(`!document.getElementById("send").disabled`)
	if got := u.Text("#answer"); !strings.Contains(got, answer) {
		u.t.Errorf("the answer is %q, want %q in it", got, answer)
	}
}

// ends expects the values in the list, the text in the field, and the number of requests for a session.
func (u *pageUser) ends(list, field string, sessions int32) {
	u.t.Helper()
	var text string
	u.Eval(`document.getElementById("value").value`, &text)
	values := strings.ReplaceAll(u.at.Load().get("/v1/list?format=ndjson"), "\n", " ")
	if values != list || text != field || u.sessions.Load() != sessions {
		u.t.Errorf("list %s, field %q, %d sessions; want %s, %q, %d", values, text, u.sessions.Load(), list, field, sessions)
	}
}

// fitsAPhone expects that nothing must be scrolled sideways at 360 pixels.
func (u *pageUser) fitsAPhone() {
	u.t.Helper()
	u.Size(360, 740)
	var wide []string
	u.Eval(`[...document.querySelectorAll("body *")].filter((e) => e.getBoundingClientRect().right > 360 ||
		e.matches("div, p") && e.scrollWidth > e.clientWidth).map((e) => e.outerHTML.slice(0, 60))`, &wide)
	if len(wide) > 0 {
		u.t.Errorf("too wide: %q", wide)
	}
}

func expireSessions(t *testing.T, f *testServer) {
	for i := range protocol.MaxSessions {
		_, err := f.engine.OpenSession(t.Context(), protocol.Nonce{2, byte(i), byte(i >> 8)})
		must(t, err)
	}
}

func TestThePageAppendsEachValueOnce(t *testing.T) {
	b := chromium.Start(t)
	run := func(name string, test func(t *testing.T, u *pageUser)) {
		t.Run(name, func(t *testing.T) { test(t, openAsUser(t, b, newTestServer(t, newFakeEngine(), Options{}))) })
	}
	// doubts appends a text, and loses the response.
	doubts := func(u *pageUser, text string) {
		u.breaks("POST /v1/list", lostResponse)
		u.enters(text)
		u.clicks("“" + text + "” may have been appended")
		u.heal()
	}

	run("the same value twice on purpose", func(_ *testing.T, u *pageUser) {
		u.ends("", "", 0)
		for i := range 2 {
			u.enters("7")
			u.clicks(fmt.Sprint("at index ", i))
		}
		u.ends("7 7", "", 1)
	})

	run("a double click", func(_ *testing.T, u *pageUser) {
		u.enters("7")
		u.clicks("at index 0")
		u.clicks("at index 0")
		u.ends("7", "", 1)
	})

	run("a refusal of the second try leaves the outcome unknown", func(_ *testing.T, u *pageUser) {
		doubts(u, "7")
		for _, fault := range []pathFault{refusedAsCutOff, refusedWith(403, `"code": "forbidden", "outcome": "not_done"`)} {
			u.breaks("POST", fault)
			u.clicks("may have been appended")
		}
		u.heal()
		u.clicks("at index 0")
		u.ends("7", "", 1)
		u.enters("7")
		u.clicks("at index 1")
	})

	run("other text takes a new session", func(_ *testing.T, u *pageUser) {
		doubts(u, "7")
		u.enters("8")
		u.clicks("at index 1. The earlier “7” may have been appended")
		u.ends("7 8", "", 2)
	})

	run("other text that is refused does not end the doubt", func(_ *testing.T, u *pageUser) {
		doubts(u, "7")
		u.breaks("POST", refusedAsCutOff)
		u.enters("8")
		u.clicks("“8” was not appended. The earlier “7” may")
		u.heal()
		u.enters(strings.Repeat("x", protocol.MaxPayload))
		u.clicks("was not appended. The earlier “7” may")
		u.enters("7")
		u.clicks("at index 0")
		u.ends("7", "", 3)
	})

	run("a refused value does not block the next", func(_ *testing.T, u *pageUser) {
		u.enters(strings.Repeat("x", protocol.MaxPayload))
		u.clicks("was not appended")
		u.fitsAPhone()
		u.enters("7")
		u.clicks("at index 0")
		u.ends("7", "", 2)
	})

	run("after a 410 an unknown outcome stays unknown", func(t *testing.T, u *pageUser) {
		doubts(u, "7")
		expireSessions(t, u.at.Load())
		u.clicks("may have been appended, and this page cannot find out")
		u.breaks("POST /v1/list", refusedWith(410, `"code": "session_expired", "outcome": "unknown", "unsent": true`))
		u.clicks("may have been appended, and this page cannot find out")
		u.ends("7", "7", 1)
		u.heal()
		u.enters("8")
		u.clicks("at index 1")
	})

	run("a session that expired while it was idle is replaced", func(_ *testing.T, u *pageUser) {
		u.enters("7")
		u.clicks("at index 0")
		u.breaks("POST /v1/list", refusedWith(410, `"code": "session_expired", "outcome": "unknown", "unsent": true`))
		u.enters("8")
		u.clicks("has expired. “8” was not appended")
		u.heal()
		u.clicks("at index 1")
		u.ends("7 8", "", 2)
	})

	run("a value whose index is lost is appended", func(_ *testing.T, u *pageUser) {
		doubts(u, "7")
		u.breaks("POST /v1/list", refusedWith(410, `"code": "forgotten", "outcome": "done"`))
		u.clicks("“7” is on the disks of a majority.")
		u.ends("7", "", 1)
	})

	run("a session is not used in another cluster", func(t *testing.T, u *pageUser) {
		doubts(u, "7")
		other := newTestServer(t, newFakeEngine(), Options{})
		other.server.cluster = []string{"0123456789abcdef"}
		other.post("/v1/list", other.inSession()(1, "8")) // with the same id and number
		u.at.Store(other)
		u.clicks("this page cannot find out")
		u.ends("8", "7", 1)
	})

	for _, typed := range []string{"8", "7"} {
		run("text that is typed during an append stays: "+typed, func(_ *testing.T, u *pageUser) {
			proceed := make(chan struct{})
			u.breaks("POST", func(w http.ResponseWriter, r *http.Request, server http.Handler) {
				<-proceed
				server.ServeHTTP(w, r)
			})
			func() {
				defer close(proceed)
				u.enters("7")
				u.Click("#send")
				u.Click("#send")
				u.enters(typed)
				u.Press("Enter")
			}()
			u.reads("“7” is on the disks of a majority, at index 0. The text in the field was not sent.")
			u.ends("7", typed, 1)
		})
	}

	run("spaces are shown as they are", func(_ *testing.T, u *pageUser) {
		u.enters("  a   b ")
		u.clicks("“  a   b ”")
		u.Wait(`document.getElementById("entries").innerText === '0\n"  a   b "'`)
	})
}

func TestThePageOutlivesItsServer(t *testing.T) {
	b := chromium.Start(t)
	open := func(t *testing.T) *pageUser {
		e := newFakeEngine()
		e.Members = []node.Member{
			{ID: 1, Address: "127.0.0.1:5000", Voter: true}, {ID: 2, Address: "127.0.0.1:5001", Voter: true},
			{ID: 3, Address: "paxos-2.paxos.default.svc.cluster.local:5000", Voter: true},
		}
		return openAsUser(t, b, newTestServer(t, e, Options{Limits: Limits{Shutdown: time.Millisecond}, PeerStatus: func() []PeerStatus {
			return []PeerStatus{{ID: 2, Connected: true}, {ID: 3}}
		}}))
	}
	const silent = `document.getElementById("state").innerText.includes("does not answer")`
	const recovered = `document.querySelector("#state.good") && document.getElementById("members").checkVisibility() && document.getElementById("others").hidden`

	for name, fault := range map[string]pathFault{
		"frozen": frozenServer,
		"dead":   deadServer,
		"dead behind a proxy": func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
			http.Error(w, "<html>Bad Gateway</html>", http.StatusBadGateway)
		},
	} {
		t.Run(name, func(t *testing.T) {
			u := open(t)
			u.fitsAPhone()
			u.breaks("", fault)
			u.Wait(silent + ` && !document.getElementById("members").checkVisibility()`)
			var links string
			u.Eval(`[...document.links].filter((a) => a.checkVisibility()).join(" ")`, &links)
			u.at.Load().equal(links, "http://127.0.0.1:5001/ http://paxos-2.paxos.default.svc.cluster.local:5000/")
			u.fitsAPhone()
			u.heal()
			u.Wait(recovered)
		})
	}

	t.Run("a recovery clears the error, but not the doubt", func(t *testing.T) {
		u := open(t)
		u.breaks("", deadServer)
		u.Wait(silent)
		u.enters("7")
		u.clicks("This server does not answer. “7” was not appended.")
		u.heal()
		u.Wait(recovered + ` && document.getElementById("answer").innerText === ""`)

		u.clicks("at index 0")
		u.breaks("", lostResponse)
		u.Wait(silent)
		u.enters("8")
		u.clicks("This server does not answer. “8” may have been appended")
		u.CheckLooks("server-silent")
		u.heal()
		u.Wait(recovered + ` && document.getElementById("answer").innerText.startsWith("“8” may have been appended")`)
		u.clicks("at index 1")
	})
}
