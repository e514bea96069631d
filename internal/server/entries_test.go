package server

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/core/section"
	"paxos/internal/lab/testbed"
	"paxos/protocol"
)

// Readers must get a list without gaps while it grows and its chunks leave memory.
func TestReadingContinuesWhileTheListGrowsAndIsCheckpointed(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		fill(t, e, 3000)
		f := newTestServer(t, e, Options{})
		watched, closeIt := f.events("/v1/watch?from=0")
		defer closeIt()
		var readers sync.WaitGroup
		for range 3 {
			readers.Go(func() {
				for range 10 {
					checkWhole(t, f)
				}
			})
		}
		for n := 3000; n < 30_000; n += 600 {
			var values []string
			for i := range 600 {
				values = append(values, fmt.Sprint(n+i))
			}
			f.post("/v1/list", `{"values": [`+strings.Join(values, ",")+`]}`)
			e.Checkpoint()
		}
		readers.Wait()
		for i := range 30_000 {
			f.equal(watched(), fmt.Sprintf("%d=%d", i, i))
		}
	})
}

// checkWhole reads the whole list, whose length must agree with the headers.
func checkWhole(t *testing.T, f *testServer) {
	resp, err := f.client.Get("http://" + f.addr + "/v1/list")
	if err != nil {
		t.Error(err)
		return
	}
	defer func() { _ = resp.Body.Close() }()
	var got struct {
		Values       []int
		Next, Length int
	}
	if err := json.NewDecoder(resp.Body).Decode(&got); err != nil {
		t.Error(err)
		return
	}
	if len(got.Values) != got.Length || got.Next != got.Length || fmt.Sprint(got.Length) != resp.Header.Get("Paxos-Length") {
		t.Errorf("%d values, next %d, length %d, header %s", len(got.Values), got.Next, got.Length, resp.Header.Get("Paxos-Length"))
	}
	for i, v := range got.Values {
		if v != i {
			t.Errorf("value %d is %d", i, v)
			return
		}
	}
}

// A response has everything that was acknowledged before the request, and
// ends at the length that it names, even if the list grows in the meantime.
func TestTheEndOfAnAnswerIsFixedAtItsStart(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		fill(t, e, 400_000) // more than a connection holds, so that the handler is still running
		f := newTestServer(t, e, Options{})
		resp, err := f.client.Get("http://" + f.addr + "/v1/list?format=ndjson")
		must(t, err)
		defer func() { _ = resp.Body.Close() }()
		f.post("/v1/list", `{"value": "late"}`)
		body, err := io.ReadAll(resp.Body)
		if n := strings.Count(string(body), "\n"); err != nil || n != 400_000 || strings.Contains(string(body), "late") {
			t.Errorf("%d lines, %v", n, err)
		}
		f.equal(f.get("/v1/list/400000"), `{"index": 400000, "value": "late"}`)
	})
}

func TestHeadersOfReadsTellHowOldTheyMayBe(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		fill(t, e, 10)
		f := newTestServer(t, e, Options{})
		barriers := 0
		e.Before = func(_ context.Context, method string) error {
			if method == "Barrier" {
				barriers++
			}
			return nil
		}
		for _, path := range []string{"/v1/list", "/v1/list/3", "/v1/list/length", "/v1/list?at=1"} {
			_, h, _ := f.call("GET", path, "")
			if h.Get("Paxos-Consistency") != "linearizable" || h.Get("Paxos-Applied") != "2" || h.Get("Paxos-Length") != "10" || h.Get("Paxos-Stale-Ms") != "" {
				t.Errorf("%s: %v", path, h)
			}
		}
		if barriers != 4 {
			t.Errorf("%d barriers for 4 linearizable reads", barriers)
		}
		for stale, want := range map[int]string{-5: "-1", 0: "0", 1234e6: "1234"} {
			e.SetStale(0)
			e.SetStale(e.Status().Stale + time.Duration(stale))
			for _, path := range []string{"/v1/list?", "/v1/list/3?", "/v1/list/length?", "/v1/list?at=1&"} {
				_, h, _ := f.call("GET", path+"consistency=local", "")
				if h.Get("Paxos-Consistency") != "local" || h.Get("Paxos-Stale-Ms") != want {
					t.Errorf("%s: %v, want %s", path, h, want)
				}
			}
		}
		if barriers != 4 {
			t.Errorf("local reads waited for a barrier")
		}
	})
}

func TestAListThatFitsIntoOnePieceHasItsLengthInTheHeader(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		fill(t, e, 20000)
		f := newTestServer(t, e, Options{})
		for _, format := range []string{"json", "ndjson"} {
			// net/http sets the length itself for up to 2 KiB.
			_, h, body := f.call("GET", "/v1/list?from=10000&limit=1000&format="+format, "")
			if h.Get("Content-Length") != strconv.Itoa(len(body+"\n")) || len(body) < 4<<10 { // call trims the line's end
				t.Errorf("%s: %d bytes with the length %q", format, len(body), h.Get("Content-Length"))
			}
			_, h, body = f.call("GET", "/v1/list?format="+format, "")
			if h.Get("Content-Length") != "" || !strings.Contains(body, "19999") {
				t.Errorf("%s: a long list of %d bytes with the length %q", format, len(body), h.Get("Content-Length"))
			}
		}
	})
}

// withSection is an engine that can read one section: value 1030.
type withSection struct{ *fakeEngine }

func (withSection) Sections(at section.Place, use func(section.Section) bool) bool {
	found := at == section.Place{Chunk: 1, Skip: 6} // nothing ahead
	if found {
		use(section.Section{EntriesBefore: 6, ValuesBefore: 6, Entries: 1, Block: protocol.AppendPayload(nil, []byte("1030"))})
	}
	return found
}

func TestAChunkIsReadWholeOnlyWithoutItsSection(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		fill(t, e, 3000)
		f := newTestServer(t, e, Options{Engine: withSection{e}})
		for wholeChunks, index := range []string{"1030", "1031"} {
			f.equal(f.get("/v1/list/"+index), `{"index": `+index+`, "value": `+index+`}`)
			if e.ChunksRead() != wholeChunks {
				t.Errorf("%d chunks were read whole after value %s", e.ChunksRead(), index)
			}
		}
	})
}
