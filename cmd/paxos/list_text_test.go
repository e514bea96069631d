package main

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/protocol"
)

func TestALogComesBackAsItWasImported(t *testing.T) {
	simulate(t, func(t *testing.T) {
		lines := []string{
			`{"value":1}`, `"quoted"`, `C:\new \u0041`, "", " 7\t", "10%\r100%", "\x1b[31m\x00\x7f", "é\u0085\u2028\ufffd😀 <&>",
		}
		log := strings.Join(lines, "\n") + "\n"
		s := serve(t, servers.Options{Count: 1})
		dir := t.TempDir()
		file := filepath.Join(dir, "log")
		writeFile(t, file, log)
		s.paxos("import", s.File(), file, "--format", "text")
		for _, args := range [][]string{
			{"list", s.File()}, {"list", s.File(), "--follow", "--limit", fmt.Sprint(len(lines))},
			{"list", s.File(), "--last", "100", "--output", "table"}, {"export", s.File()}, {"export", s.DataDir(1)},
		} {
			s.says(log, append(args, "--format", "text")...)
		}
		out := filepath.Join(dir, "out")
		s.paxos("export", s.File(), "--format", "text", "--out", out)
		if got := readFile(t, out); got != log {
			t.Errorf("--out has %q, want %q", got, log)
		}
	})
}

func TestAsTextOtherValuesStayJSON(t *testing.T) {
	simulate(t, func(t *testing.T) {
		values := []string{`{"value":"a"}`, `"two\nlines"`, `"end\r\n"`, `"end\r"`, `["b"]`, `0`, `null`}
		s := serve(t, servers.Options{Count: 1})
		s.post(1, "/v1/list", `{"values":[`+strings.Join(values, ",")+`]}`)
		for _, command := range []string{"list", "export"} {
			s.says(strings.Join(values, "\n")+"\n", command, s.File(), "--format", "text")
		}
	})
}

func TestAsTextTheLinesOfMulticastClientsKeepTheirQuotes(t *testing.T) {
	t.Parallel()
	const sent = `"a\tb"` + "\n"
	r := start(t)
	r.submit(sent)
	r.printed(1, 1)
	if got := given(t, "", "export", r.DataDir(protocol.RoleLearner, 1), "--format", "text"); got != sent {
		t.Errorf("exported %q, want %q", got, sent)
	}
}

func TestTextHasNoPlaceForIndexes(t *testing.T) {
	wrongUsage(t, [][2]string{
		{"list 127.0.0.1:1 --format text --json", "omit --json"},
		{"list 127.0.0.1:1 --format text -o json", "omit --json"},
		{"export 127.0.0.1:1 --format text --indexes", "omit --indexes"},
		{"list 127.0.0.1:1 --format auto", "want json or text"},
		{"export 127.0.0.1:1 --format values", "want json or text"},
	})
}

func TestAFollowerThatGivesUpNamesWhereToContinue(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1})
		s.appendAll(1, 3)
		// follow runs the command through a proxy that refuses each watch.
		follow := func(status int, reason, flags string) (stdout, stderr string) {
			routes := http.NewServeMux()
			forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Address(1)})
			forward.Transport = s.Client().Transport
			routes.Handle("/", forward)
			routes.HandleFunc("/v1/watch", func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(status)
				fmt.Fprintf(w, `{"error":{"code":%q,"message":"refused","outcome":"not_done"}}`, reason)
			})
			proxy := newHTTPServer(t, routes)
			proxy.Start()
			code, stdout, stderr := call(t, "", append([]string{"list", proxy.URL, "--follow", "--timeout", "180"}, strings.Fields(flags)...)...)
			if code == cli.ExitOK {
				t.Errorf("%s %s: exit code 0", reason, flags)
			}
			contains(t, stderr, "refused")
			return stdout, stderr
		}
		for _, c := range []struct{ flags, printed, remedy string }{
			{"", "1\n2\n3\n", "continue with --from 3\n"},
			{"--from 1", "", "continue with --from 1\n"},
			{"--last 0", "", "continue with --from 3 in place of --last\n"},
			{"--last 2", "", "continue with --from 1 in place of --last\n"},
			{"--last 9", "", "continue with --from 0 in place of --last\n"},
		} {
			if stdout, stderr := follow(http.StatusUnauthorized, "unauthorized", c.flags); stdout != c.printed || !strings.HasSuffix(stderr, c.remedy) {
				t.Errorf("%q: printed %q and %q, want %q and %q", c.flags, stdout, stderr, c.printed, c.remedy)
			}
		}
		for reason, status := range map[string]int{"other_cluster": http.StatusConflict, "trimmed": http.StatusGone} {
			if _, stderr := follow(status, reason, ""); strings.Contains(stderr, "continue with") {
				t.Errorf("%s: the index is of no use, but: %s", reason, stderr)
			}
		}
		s.paxos("trim", s.File(), "--before", "3", "--yes")
		_, stderr := follow(http.StatusUnauthorized, "unauthorized", "")
		contains(t, stderr, "continue with --from 0, or without --from if the list is trimmed")
	})
}
