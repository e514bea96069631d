package logger

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

func TestOnlyAPanicOfAnHTTPServerIsAnError(t *testing.T) {
	var out bytes.Buffer
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusOK)
		w.WriteHeader(http.StatusOK) // net/http logs this, too
		panic("list shrank")
	}))
	s.Config.ErrorLog = ForHTTP(hclog.New(&hclog.LoggerOptions{Output: &out, Level: hclog.Debug}))
	s.Start()
	if response, err := s.Client().Get(s.URL); err == nil {
		response.Body.Close()
	}
	s.Close()
	for _, want := range []string{"[DEBUG] http: superfluous", "[ERROR] a request caused a panic", "list shrank"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the log lacks %q:\n%s", want, &out)
		}
	}
}
