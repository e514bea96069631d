package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
)

func TestAnAppendIsAnsweredWithItsIndexesOnceAMajorityHasIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const body = `{"client":1,"seq":1,"values":["a","b"]}`
		s := newStream(3)
		list := newList(s)
		for n, want := range []string{`{"indexes": [0,1]}`, `{"indexes": [2,3]}`} {
			w, end := httptest.NewRecorder(), int64((n+1)*len(body))
			go list.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/v1/list", strings.NewReader(body)))
			s.stored(0, end)
			s.stored(1, end-1)
			if synctest.Wait(); w.Body.Len() > 0 {
				t.Errorf("answered with %s while one replica has the whole request", w.Body)
			}
			s.stored(1, end)
			if synctest.Wait(); w.Body.String() != want {
				t.Errorf("answered with %s, want %s", w.Body, want)
			}
		}
	})
}
