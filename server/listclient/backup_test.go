package listclient

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
)

// A server may need seconds for a chunk of large values, and no other one can continue its backup.
func TestABackupSurvivesAPauseLongerThanTheTimeout(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const timeout = 100 * time.Millisecond
		s := StartHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, "first ")
			w.(http.Flusher).Flush()
			time.Sleep(3 * timeout)
			_, _ = io.WriteString(w, "last")
		}))
		c := open(t, []string{s.Listener.Addr().String()}, func(cfg *Config) { cfg.Timeout = timeout })
		var out strings.Builder
		if err := c.Backup(background(t), "", false, &out); err != nil || out.String() != "first last" {
			t.Errorf("%q, %v", out.String(), err)
		}
	})
}
