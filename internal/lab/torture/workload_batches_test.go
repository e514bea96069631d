package torture

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/lab/history/judge"
)

// batchServer is a list with a planted bug, or none. It serves one request at a time.
type batchServer struct {
	bug  string
	list history.List
}

func (s *batchServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var q struct {
		Values   []int64
		IfLength *int `json:"if_length"`
	}
	_ = json.NewDecoder(r.Body).Decode(&q)
	length := len(s.list)
	if q.IfLength != nil && *q.IfLength != length && s.bug != "condition ignored" {
		if s.bug == "old length reported" {
			length = 0
		}
		w.WriteHeader(http.StatusPreconditionFailed)
		fmt.Fprintf(w, `{"error": {"length": %d}}`, length)
		return
	}
	if s.bug == "cut short" && len(q.Values) > 1 {
		s.list = append(s.list, q.Values[0])
		http.Error(w, `{"error": {"outcome": "unknown"}}`, http.StatusServiceUnavailable)
		return
	}
	var indexes []int
	for _, v := range q.Values {
		indexes, s.list = append(indexes, len(s.list)), append(s.list, v)
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"indexes": indexes})
}

func TestPlantedBugsOfBatchesAreFound(t *testing.T) {
	for _, bug := range []string{"", "condition ignored", "old length reported", "cut short"} {
		list := &batchServer{bug: bug}
		server := httptest.NewServer(list)
		w := workloadAt(t, strings.TrimPrefix(server.URL, "http://"))
		c := w.newClient("client", anyMember, seeded(1))
		for i := range 40 {
			if i%4 == 3 { // as if a rival had been faster
				w.longest.Store(1)
			}
			_, err := w.do(t.Context(), c, 1, appendBatch, time.Minute)
			ok(t, err)
		}
		server.Close()
		w.recorder.Invoke(c.process, history.Read, nil)
		w.recorder.OK(c.process, list.list)
		verdict, err := judge.Check(w.recorder.Ops(), judge.Append, 0)
		if ok(t, err); (verdict.Valid == judge.Valid) != (bug == "") {
			t.Errorf("with the bug %q: valid is %v: %s", bug, verdict.Valid, verdict.Explanation)
		}
	}
}

func TestARefusedConditionIsNotReportedAsAFailure(t *testing.T) {
	server := httptest.NewServer(&batchServer{})
	defer server.Close()
	w := workloadAt(t, strings.TrimPrefix(server.URL, "http://"))
	c := w.newClient("client", anyMember, seeded(1))
	for range 10 {
		w.longest.Store(0) // as if a rival had been faster
		_, err := w.do(t.Context(), c, 1, appendBatch, time.Minute)
		ok(t, err)
	}
	verdict, err := judge.Check(w.recorder.Ops(), judge.Append, 0)
	ok(t, err)
	var text strings.Builder
	ok(t, verdict.WriteText(&text))
	want := fmt.Sprintf(" %d refused, 0 failed, 0 unknown.", verdict.Counts.Fail)
	if got := text.String(); verdict.Counts.Fail == 0 || !strings.Contains(got, want) || strings.Contains(got, "faults") {
		t.Errorf("want %q, and no mention of faults, in\n%s", want, got)
	}
}
