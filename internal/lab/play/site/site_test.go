package site

import (
	"net/http/httptest"
	"testing"
)

func TestFilesAreServedByName(t *testing.T) {
	s := Site{"index.html": []byte("<p>"), "play.js": []byte("1")}
	for target, want := range map[string]int{"/": 200, "http://127.0.0.1": 200, "/play.js": 200, "/play.go": 404} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, httptest.NewRequest("GET", target, nil))
		if w.Code != want {
			t.Errorf("GET %s: status %d, want %d", target, w.Code, want)
		}
	}
}
