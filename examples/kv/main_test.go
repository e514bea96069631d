package main

import (
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/size"
)

// TestMain runs the example instead of the tests if KV_EXAMPLE is set.
func TestMain(m *testing.M) {
	if os.Getenv("KV_EXAMPLE") != "" {
		main()
		return
	}
	if !size.Full() {
		_ = flag.Set("enginetest.runs", "4") // the flag exists; the command line can still change it
	}
	os.Exit(m.Run())
}

// must ends the test if err is not nil.
func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func example(t *testing.T, address string, peers ...string) *exec.Cmd {
	t.Helper()
	if len(peers) == 0 {
		peers = []string{address}
	}
	cmd := ensure.Tied(t, exec.CommandContext(t.Context(), os.Args[0], "--listen", address, "--peers", strings.Join(peers, ","), "--dir", filepath.Join(t.TempDir(), "kv"), "--init"))
	cmd.Env = append(os.Environ(), "KV_EXAMPLE=1")
	return cmd
}

// ask returns the status of the answer. It retries until the server accepts connections.
func ask(t *testing.T, method, url, body string) (status int) {
	t.Helper()
	return askFrom(t, "", method, url, body)
}

// askFrom is like ask, with the Origin header that a browser sends for a web page.
func askFrom(t *testing.T, origin, method, url, body string) (status int) {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
		must(t, err)
		if origin != "" {
			request.Header.Set("Origin", origin)
		}
		response, err := http.DefaultClient.Do(request)
		if err == nil {
			response.Body.Close()
			return response.StatusCode
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}

func TestEachMethodDoesWhatItsNameMeans(t *testing.T) {
	addresses, err := servers.FreeAddresses(1)
	must(t, err)
	cmd := example(t, addresses[0])
	must(t, cmd.Start())
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	half := strings.Repeat("v", 8<<10)
	for _, c := range []struct {
		method, path, body string
		status             int
	}{
		{"PUT", "sky", "blue", 204},
		{"HEAD", "sky", "", 200},
		{"POST", "sky", "black", 405},
		{"PATCH", "sky", "", 405},
		{"PUT", "sky?if=100%", "black", 400},
		{"DELETE", "sky?if=a;b", "", 400},
		{"PUT", "sky?if=", "black", 412},
		{"PUT", "sky?if=blue", "grey", 204}, // and so the requests above have not changed it
		{"DELETE", "sky", "", 204},
		{"GET", "sky", "", 404},
		{"HEAD", "sky", "", 404},
		{"PUT", "sky", half, 204},
		{"PUT", "sky", half + "v", 413},
		{"PUT", "sky?if=" + half, half, 413},
		{"PUT", strings.Repeat("k", 16<<10), "", 413},
	} {
		if got := ask(t, c.method, fmt.Sprintf("http://%s/kv/%s", addresses[0], c.path), c.body); got != c.status {
			t.Errorf("%s %.20s: %d, want %d", c.method, c.path, got, c.status)
		}
	}
	sky := "http://" + addresses[0] + "/kv/sky"
	for range 100 {
		old := make([]byte, rand.IntN(6))
		for i := range old {
			old[i] = "a0%;&=+?"[rand.IntN(8)]
		}
		if got := ask(t, "PUT", sky+"?if="+string(old), "black"); got != 400 && got != 412 {
			t.Fatalf("the condition %q was ignored: %d", old, got)
		}
	}
	for _, method := range []string{"PUT", "DELETE"} {
		if got := askFrom(t, "http://page.example", method, sky, ""); got != 403 {
			t.Errorf("%s by a web page: %d, want 403", method, got)
		}
	}
	if got := ask(t, "GET", sky, ""); got != 200 {
		t.Errorf("after requests from web pages: %d, want 200", got)
	}
}

func TestTwoOfThreeServersContinue(t *testing.T) {
	addresses, err := servers.FreeAddresses(3)
	must(t, err)
	var all []*exec.Cmd
	for _, a := range addresses {
		cmd := example(t, a, addresses...)
		must(t, cmd.Start())
		defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
		all = append(all, cmd)
	}
	sky := func(server int) string { return "http://" + addresses[server] + "/kv/sky" }
	eventually := func(status int, method, url, body string) {
		t.Helper()
		for end := time.Now().Add(time.Minute); ask(t, method, url, body) != status; time.Sleep(10 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("%s %s: no answer with status %d", method, url, status)
			}
		}
	}
	eventually(204, "PUT", sky(0), "blue")
	must(t, all[0].Process.Kill())
	eventually(204, "PUT", sky(1)+"?if=blue", "grey")
	eventually(200, "GET", sky(2), "")
	if got := value(t, sky(2)); got != "grey" {
		t.Errorf("the third server has %q", got)
	}
	must(t, all[1].Process.Kill())
	if got := value(t, sky(2)+"?local"); got != "grey" {
		t.Errorf("alone, the third server has %q", got)
	}
}

func value(t *testing.T, url string) string {
	t.Helper()
	response, err := http.Get(url)
	must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must(t, err)
	return string(body)
}

func TestAnAddressThatIsTakenIsAFailure(t *testing.T) {
	taken := httptest.NewServer(http.NotFoundHandler())
	defer taken.Close()
	if out, err := example(t, taken.Listener.Addr().String()).CombinedOutput(); err == nil || !strings.Contains(string(out), "address already in use") {
		t.Errorf("got %v:\n%s", err, out)
	}
}

func TestWithATokenEveryPathNeedsIt(t *testing.T) {
	addresses, err := servers.FreeAddresses(1)
	must(t, err)
	file := filepath.Join(t.TempDir(), "token")
	withFile := func(text string) *exec.Cmd {
		must(t, os.WriteFile(file, []byte(text), 0o600))
		cmd := example(t, addresses[0])
		cmd.Args = append(cmd.Args, "--token-file", file)
		return cmd
	}
	if out, err := withFile("\n").CombinedOutput(); err == nil || !strings.Contains(string(out), "want one word") {
		t.Fatalf("an empty file: %v:\n%s", err, out)
	}

	cmd := withFile("secret\n")
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
	for path, want := range map[string]int{"/kv/sky?local": http.StatusNotFound, "/v1/backup?consistency=local": http.StatusOK, "/peer?members": http.StatusOK} {
		url := "http://" + addresses[0] + path
		if got := ask(t, http.MethodGet, url, ""); got != http.StatusUnauthorized {
			t.Errorf("%s without the token: %d", path, got)
		}
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		must(t, err)
		request.Header.Set("Authorization", "Bearer secret")
		response, err := http.DefaultClient.Do(request)
		must(t, err)
		response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("%s with the token: %s", path, response.Status)
		}
	}
}
