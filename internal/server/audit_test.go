package server

import (
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"paxos/internal/sys/logger"
)

func TestAdministrativeRequestsAreLoggedWithTheirOrigin(t *testing.T) {
	for _, c := range []struct {
		method, path, body, token string
		want                      []string // a part of each line
	}{
		{"POST", "/v1/trim", "{" + strings.Repeat("\n", 5000) + `"before": 0}`, "secret-admin", []string{`before\":0`, "status=200"}},
		{"POST", "/v1/trim", `{"before": 9}`, "secret-admin", []string{`before\":9`, "status=409"}},
		{"POST", "/v1/trim", `{"before": 0}`, "secret", []string{"status=403"}},
		{"POST", "/v1/retention", `{"max_entries": 5}`, "secret-admin", []string{"max_entries", "status=200"}},
		{"POST", "/v1/members", `{"add": "` + strings.Repeat("n", 5000) + `"}`, "secret-admin", []string{"add", "status=400"}},
		{"POST", "/v1/leader", `{}`, "secret-wrong", []string{"status=401"}},
		{"GET", "/v1/backup", "", "secret", []string{"received", "status=200"}},
		{"POST", "/v1/list", `{"value": 7}`, "secret", nil},
	} {
		var log strings.Builder
		s := New(Options{Engine: newFakeEngine(), Token: "secret", AdminToken: "secret-admin", Logger: slog.New(slog.NewTextHandler(&log, nil))})
		r := httptest.NewRequest(c.method, c.path, strings.NewReader(c.body))
		r.Header.Set("Authorization", "Bearer "+c.token)
		r.Header.Set("X-Forwarded-For", strings.Repeat("forged, ", 500)+"192.0.2.7")
		s.Handler().ServeHTTP(httptest.NewRecorder(), r)
		logger.Flush(s.log)
		lines := strings.Split(log.String(), "\n")
		if len(lines)-1 != len(c.want) || strings.Contains(log.String(), "secret") || log.Len() > 3000 {
			t.Fatalf("%s logged %q, want %d short lines without a token", c.path, &log, len(c.want))
		}
		for i, want := range c.want {
			for _, part := range []string{want, c.path, r.RemoteAddr, "192.0.2.7"} {
				if !strings.Contains(lines[i], part) {
					t.Errorf("%q lacks %q", lines[i], part)
				}
			}
		}
	}
}
