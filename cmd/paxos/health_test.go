package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
)

func TestHealthIsThatOfTheProcess(t *testing.T) {
	status := http.StatusOK
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/healthz" {
			t.Errorf("request for %s", r.URL.Path)
		}
		w.WriteHeader(status)
		_, _ = w.Write([]byte("the disk hangs\n"))
	})
	for name, start := range map[string]func(http.Handler) *httptest.Server{"http": httptest.NewServer, "https": httptest.NewTLSServer} {
		t.Run(name, func(t *testing.T) {
			s := start(handler)
			defer s.Close()
			address := strings.TrimPrefix(s.URL, name+"://")
			status = http.StatusOK
			prints(t, []string{"health", address}, "ok\n")
			status = http.StatusServiceUnavailable
			failsWith(t, cli.ExitFailed, []string{"health", address}, "503", "the disk hangs")
			s.Close()
			failsWith(t, cli.ExitFailed, []string{"health", address}, "connection refused")
		})
	}
	failsWith(t, cli.ExitUsage, []string{"health", "http://127.0.0.1/healthz"}, "without a path")
}

func TestHealthUsesTheAddressOfTheContainersServer(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer s.Close()
	t.Setenv("PAXOS_LISTEN", strings.TrimPrefix(s.URL, "http://127.0.0.1")) // :PORT
	prints(t, []string{"health"}, "ok\n")
}
