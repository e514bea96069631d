package servers

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/sys/terminal"
)

func TestAChangeThatTimesOutPointsToTheStatus(t *testing.T) {
	for code, status := range map[string]int{"timeout": http.StatusGatewayTimeout, "bad_request": http.StatusBadRequest} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"error":{"code":%q,"message":"failed","outcome":"unknown"}}`, code)
		}))
		t.Cleanup(server.Close)
		file := filepath.Join(t.TempDir(), "servers")
		writeFile(t, file, server.Listener.Addr().String()+"\n")
		cmd := memberCommand("replace FILE ID HOST:PORT", "", "", replaceMember)
		cmd.SetArgs([]string{file, "1", "127.0.0.1:5004"})
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		if err := cmd.ExecuteContext(t.Context()); err == nil || strings.Contains(err.Error(), "paxos status "+terminal.ShellWords(file)) != (code == "timeout") {
			t.Errorf("%s: got %v", code, err)
		}
	}
}
