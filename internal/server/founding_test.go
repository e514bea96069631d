package server

import (
	"bufio"
	"net/http"
	"net/http/httptest"
	"testing"

	"paxos/internal/lab/testutil/ensure"
	"paxos/protocol"
)

type ofFounding struct {
	*fakeEngine
	id protocol.FoundingID
}

func (e ofFounding) Founding() protocol.FoundingID { return e.id }

func TestAnEventSourceResumesOnlyInItsFounding(t *testing.T) {
	const id = "-1@0000000000000007.0000000000000001"
	for _, c := range []struct {
		founding protocol.FoundingID
		last     string
		status   int
		resumes  bool
	}{
		{1, id, http.StatusOK, true},
		{1, "-1@0000000000000007", http.StatusOK, true}, // from an earlier release
		{2, id, http.StatusConflict, false},
		{0, id, http.StatusOK, false}, // it is told to try again
	} {
		s := httptest.NewServer(New(Options{Engine: ofFounding{newFakeEngine(), c.founding}}).Handler())
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL+pathWatch, nil)
		ensure.NoError(t, err)
		request.Header = http.Header{"Accept": {mediaEvents}, "Cache-Control": {"no-cache"}, "Last-Event-Id": {c.last}}
		response, err := s.Client().Do(request)
		ensure.NoError(t, err)
		line, _ := bufio.NewReader(response.Body).ReadString('\n')
		if response.StatusCode != c.status || (line == "id: "+id+"\n") != c.resumes {
			t.Errorf("%+v: status %d, %q", c, response.StatusCode, line)
		}
		response.Body.Close()
		s.Close()
	}
}
