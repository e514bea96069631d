package main

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/protocol"
)

// scraper requests the metrics of real processes.
type scraper struct {
	t      *testing.T
	client http.Client
	check  func() error // checks the processes
}

func newScraper(t *testing.T) *scraper {
	return &scraper{t: t, client: http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}}
}

// listening returns the address in a process's log.
func (s *scraper) listening(log func() string) string {
	s.t.Helper()
	var address string
	waitOutput(s.t, "a process to log the address of its metrics", func() bool {
		if m := servingMetrics.FindStringSubmatch(log()); m != nil {
			address = m[1]
		}
		return address != ""
	}, s.check)
	return address
}

// servingMetrics matches the log line, as text or as JSON.
var servingMetrics = regexp.MustCompile(`serving metrics(?:: |"[^\n]*"listen":")(?:listen=)?(127\.0\.0\.1:\d+)|"listen":"(127\.0\.0\.1:\d+)"[^\n]*serving metrics`)

func (s *scraper) get(url string) (status int, text string) {
	s.t.Helper()
	answer, err := s.client.Get(url)
	ok(s.t, err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	ok(s.t, err)
	return answer.StatusCode, string(body)
}

// scrape requests the page until the process has opened its store, and returns it.
func (s *scraper) scrape(url string) (page string) {
	s.t.Helper()
	waitOutput(s.t, "metrics at "+url, func() bool {
		status, text := s.get(url)
		page = "\n" + text
		return status == http.StatusOK && strings.Contains(page, "\npaxos_node_info{")
	}, s.check)
	return page
}

// figure returns the value of a metric without labels,
// or with exactly these labels, or -1 if it is missing.
func figure(page, series string) float64 {
	_, rest, found := strings.Cut(page, "\n"+series+" ")
	if !found {
		return -1
	}
	var v float64
	if _, err := fmt.Sscan(rest, &v); err != nil {
		return -1
	}
	return v
}

var typeLine = regexp.MustCompile(`(?m)^# TYPE (\w+) (\w+)$`)

// exported returns the names and types of the metrics on a page.
func exported(page string) map[string]string {
	names := make(map[string]string)
	for _, m := range typeLine.FindAllStringSubmatch(page, -1) {
		names[m[1]] = m[2]
	}
	return names
}

// metricHead matches the lines that precede the values of a metric: its name, meaning and type.
var metricHead = regexp.MustCompile(`(?m)^# HELP (paxos_\w+) (.*)\n# TYPE \w+ (\w+)$`)

// metricsTable returns the rows of the table in the manual. pages
// has the metrics of a process of each role, by the role's letter.
func metricsTable(pages map[string]string) string {
	type row struct{ kind, of, meaning string }
	rows := make(map[string]row)
	for _, letter := range []string{"A", "P", "L", "S", "C"} {
		for _, m := range metricHead.FindAllStringSubmatch(pages[letter], -1) {
			rows[m[1]] = row{m[3], rows[m[1]].of + letter, m[2]}
		}
	}
	var table strings.Builder
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		r := rows[name]
		fmt.Fprintf(&table, "| `%s` | %s | %s | %s |\n", name, r.kind, r.of, r.meaning)
	}
	return table.String()
}

// checkMetricsTable compares the table in the manual, which is its last part, with the metrics that
// processes export.
func checkMetricsTable(t *testing.T, pages map[string]string) {
	t.Helper()
	const path, head = "../../docs/reference/metrics.md", "\n| metric | kind | of | meaning |\n| --- | --- | --- | --- |\n"
	before, table, found := strings.Cut(readFile(t, path), head)
	if !found {
		t.Fatal("docs/reference/metrics.md has no table of metrics")
	}
	want := metricsTable(pages)
	if *update {
		ok(t, os.WriteFile(path, []byte(before+head+want), 0o644))
		return
	}
	for _, d := range []struct{ what, in, notIn string }{{"lacks the row", want, table}, {"has the wrong row", table, want}} {
		for line := range strings.Lines(d.in) {
			if !strings.Contains(d.notIn, line) {
				t.Errorf("docs/reference/metrics.md %s %sUpdate the table with: make metrics-table", d.what, line)
			}
		}
	}
}

// The table in the manual must have the metrics that real processes of each role export, and the
// figures must change with the load. The alerts and the dashboard must use only these metrics.
func TestMetricsOfEveryRoleAreThoseOfTheManual(t *testing.T) {
	t.Setenv(cli.EnvMetrics, "0")
	t.Setenv("GOMEMLIMIT", "")
	s := newScraper(t)
	pages := s.roles()
	pages["S"] = s.servers()
	for role, page := range pages { // a fixed limit makes the collector thrash once the live memory comes near it
		if !strings.Contains(page, "\ngo_gc_gomemlimit_bytes 9.2233") {
			t.Errorf("role %s has a soft memory limit", role)
		}
	}
	hasVersion := regexp.MustCompile(`paxos_build_info\{version="[^"]*go1`)
	for role, page := range pages {
		if !hasVersion.MatchString(page) {
			t.Errorf("role %s does not report the version of the program", role)
		}
	}
	checkMetricsTable(t, pages)
	if t.Failed() {
		return
	}
	all := make(map[string]string)
	for _, page := range pages {
		maps.Copy(all, exported(page))
	}
	askedFor(t, all)
}

// roles runs a cluster of the multicast roles, and returns the metrics
// of a process of each role, by the role's letter in the manual.
func (s *scraper) roles() (pages map[string]string) {
	r := start(s.t)
	s.check = r.Check
	values, client := s.slowClient(r)
	if _, err := io.WriteString(values, numbers(1, 500)); err != nil {
		s.t.Fatal(err)
	}
	r.printed(1, 500)
	pages = map[string]string{"C": s.waitFor(client, "paxos_client_acknowledged_total 500")}
	for letter, role := range map[string]protocol.Role{"A": protocol.RoleAcceptor, "P": protocol.RoleProposer, "L": protocol.RoleLearner} {
		at := s.listening(func() string { return readFile(s.t, r.LogPath(role, 1)) })
		pages[letter] = s.waitFor("http://"+at, "paxos_list_length 500")
		if status, text := s.get("http://" + at + "/healthz"); status != http.StatusOK || text != "ok\n" {
			s.t.Errorf("healthz of %s: %d %q", role, status, text)
		}
	}
	ok(s.t, values.Close())
	s.rolesHaveMoved(pages)
	return pages
}

// rolesHaveMoved checks figures that 500 values must have changed.
func (s *scraper) rolesHaveMoved(pages map[string]string) {
	for _, c := range []struct {
		role, series string
		least        float64
	}{
		{"A", "paxos_log_sync_seconds_count", 2}, {"A", "paxos_votes_total", 1}, {"A", "paxos_log_commit_records_sum", 2},
		{"A", "paxos_leader_changes_total", 1}, {"A", "paxos_network_received_messages_total", 5}, {"A", "paxos_disk_free_bytes", 1},
		{"A", "paxos_is_voter", 1}, {"P", "paxos_voters", 1},
		{"P", "paxos_leaderships_total", 1}, {"P", "paxos_commit_seconds_count", 1}, {"P", "paxos_proposed_commands_total", 500},
		{"L", "paxos_output_entries", 500}, {"L", "paxos_value_commands_sum", 500}, {"C", "paxos_client_acknowledge_seconds_count", 1},
	} {
		if got := figure(pages[c.role], c.series); got < c.least {
			s.t.Errorf("%s of %s is %v, want at least %v", c.series, c.role, got, c.least)
		}
	}
}

// waitFor scrapes until a page has a line.
func (s *scraper) waitFor(url, line string) (page string) {
	s.t.Helper()
	waitOutput(s.t, line+" at "+url, func() bool {
		page = s.scrape(url + "/metrics")
		return strings.Contains(page, "\n"+line+"\n")
	}, s.check)
	return page
}

// slowClient starts a client whose input stays open. It
// returns the input and the URL of the client's metrics.
func (s *scraper) slowClient(r roleCluster) (values io.WriteCloser, url string) {
	cmd := r.command("client", "--id", "9")
	log, err := os.CreateTemp(s.t.TempDir(), "log")
	ok(s.t, err)
	defer log.Close() // the client has its own descriptor
	cmd.Stderr = log
	values, err = cmd.StdinPipe()
	ok(s.t, err)
	ok(s.t, cmd.Start())
	s.t.Cleanup(func() { _ = values.Close(); _ = cmd.Wait() })
	return values, "http://" + s.listening(func() string { return readFile(s.t, log.Name()) })
}

// servers runs list servers, and returns the metrics that they export, both with
// --metrics and at their own port. Then it kills the leader, which the others must count.
func (s *scraper) servers() (page string) {
	c := serveProcesses(s.t, servers.Options{})
	s.check = c.Check
	c.paxos("append", c.File(), "--quiet", "7")
	leader, err := c.WaitLeader(c.ctx)
	ok(s.t, err)
	other := leader%c.Count() + 1
	url := "http://" + s.listening(func() string { return readFile(s.t, c.LogPath(other)) })
	page = s.waitFor(url, "paxos_list_length 1")
	status, own := s.get(c.URL(other, "/metrics"))
	if status != http.StatusOK || !maps.Equal(exported(own), exported(page)) {
		s.t.Errorf("its own port: %d, or different metrics", status)
	}
	before := figure(page, "paxos_leader_changes_total")
	c.Process(leader).Kill()
	c.led()
	waitOutput(s.t, "the new leader is counted", func() bool {
		after := s.scrape(url + "/metrics")
		return figure(after, "paxos_leader_changes_total") > before && figure(after, "paxos_leader_id") != float64(leader)
	}, s.check)
	return page
}

// asked returns the names of the metrics in a PromQL expression.
func asked(expr string) (names []string) {
	expr = regexp.MustCompile(`"[^"]*"`).ReplaceAllString(expr, "")
	expr = regexp.MustCompile(`\{[^}]*\}|\[[^\]]*\]|\b(by|without|on|ignoring)\s*\([^)]*\)|\boffset \w+`).ReplaceAllString(expr, "")
	for _, m := range regexp.MustCompile(`[a-zA-Z_:][\w:]*\s*\(?`).FindAllString(expr, -1) {
		switch m = strings.TrimSpace(m); {
		case strings.HasSuffix(m, "("), slices.Contains([]string{"and", "or", "unless", "bool", "e9"}, m):
		default:
			names = append(names, m)
		}
	}
	return names
}

func TestTheNamesInAnExpressionAreFound(t *testing.T) {
	for expr, want := range map[string]string{
		`histogram_quantile(0.99, sum by (job, le) (rate(a_bucket{x=~"b|c"}[5m]))) > 0.5`: "a_bucket",
		`a >= 0 and b < 2e9 or rate(c_total[1h]) > 0.8 * d{e="f_g"}`:                      "a b c_total d",
		`count by (job) (count by (job, version) (a_info)) > 1`:                           "a_info",
		`absent(up{job=~"a.*"}) or group by (job) (up offset 1h) unless on (job) b`:       "up up b",
	} {
		if got := strings.Join(asked(expr), " "); got != want {
			t.Errorf("%s: %q, want %q", expr, got, want)
		}
	}
}

// askedFor checks that the alerts, the dashboard and the manual use only exported metrics.
func askedFor(t *testing.T, all map[string]string) {
	for _, x := range slices.Concat(alarms(t), panels(t)) {
		names := asked(x.expr)
		if len(names) == 0 || strings.Count(x.expr, "(") != strings.Count(x.expr, ")") {
			t.Errorf("%s: %s: no expression", x.where, x.expr)
		}
		for _, name := range names {
			if !isExported(all, name) {
				t.Errorf("%s asks for %s, which is not exported", x.where, name)
			}
		}
	}
	for _, name := range regexp.MustCompile("`((?:paxos|go|process)_\\w*\\w)`").FindAllStringSubmatch(readFile(t, "../../docs/reference/metrics.md"), -1) {
		if !isExported(all, name[1]) {
			t.Errorf("docs/reference/metrics.md names %s, which is not exported", name[1])
		}
	}
}

func TestAlertsAndDashboardKeepTheGroupsOfAProgramApart(t *testing.T) {
	ofProcesses := []string{"PaxosNoMetrics", "PaxosRequestsFail", "PaxosCertificateExpired", "PaxosVersionsDiffer"}
	labels := regexp.MustCompile(`\b(by|on) \([^)]*\)( \(up)?`)
	for _, x := range alarms(t) {
		for _, clause := range labels.FindAllString(x.expr, -1) {
			if !strings.Contains(clause, "group") && !strings.HasSuffix(clause, "(up") && !slices.Contains(ofProcesses, x.where) {
				t.Errorf("%s merges the groups: %s", x.where, clause)
			}
		}
	}
	selectors := regexp.MustCompile(`\w+\{[^}]*\}`)
	ungrouped := regexp.MustCompile(`^(go|process|paxos_http|paxos_peer)_`)
	for _, x := range panels(t) {
		for _, selector := range selectors.FindAllString(x.expr, -1) {
			if want := !ungrouped.MatchString(selector); strings.Contains(selector, `group="$group"`) != want {
				t.Errorf("panel %q: %s must select a group: %v", x.where, selector, want)
			}
		}
	}
}

// isExported reports whether a name is that of a metric, or of a part of a histogram.
func isExported(all map[string]string, name string) bool {
	if name == "up" {
		return true // created by Prometheus for each target
	}
	if all[name] != "" {
		return all[name] != "histogram" || !strings.HasSuffix(name, "_bucket")
	}
	for _, part := range []string{"_bucket", "_sum", "_count"} {
		if base, found := strings.CutSuffix(name, part); found && all[base] == "histogram" {
			return true
		}
	}
	return false
}

// expression is a PromQL expression and its location.
type expression struct{ where, expr string }

// alarms returns the expressions of the alerts. Each
// rule must be complete, and must be in the manual.
func alarms(t *testing.T) (all []expression) {
	text, manual := readFile(t, "../../docs/operations/alerts.yaml"), readFile(t, "../../docs/reference/metrics.md")
	rules := strings.Split(text, "\n      - alert: ")[1:]
	for _, rule := range rules {
		name, rest, _ := strings.Cut(rule, "\n")
		m := regexp.MustCompile(`^        expr: (.+)\n(        for: \d+[smhd]\n)?        labels: \{severity: (page|ticket)\}\n        annotations: \{summary: "[^"\n]+"\}\n?$`).FindStringSubmatch(rest)
		if m == nil {
			t.Fatalf("docs/operations/alerts.yaml: %s is not a valid rule:\n%s", name, rest)
		}
		if !strings.Contains(manual, "`"+name+"`") {
			t.Errorf("docs/reference/metrics.md does not explain %s", name)
		}
		all = append(all, expression{name, m[1]})
	}
	if len(all) < 20 {
		t.Errorf("%d alarms", len(all))
	}
	for _, m := range regexp.MustCompile("`(Paxos[A-Z]\\w+)`").FindAllStringSubmatch(manual, -1) {
		if !slices.ContainsFunc(all, func(x expression) bool { return x.where == m[1] }) {
			t.Errorf("docs/reference/metrics.md has %s, which is not a rule", m[1])
		}
	}
	return all
}

// panels returns the expressions in the dashboard.
func panels(t *testing.T) (all []expression) {
	var board struct {
		Panels []struct {
			Title, Type string
			Targets     []struct{ Expr string }
		}
	}
	text, err := os.ReadFile("../../docs/operations/grafana.json")
	ok(t, err)
	ok(t, json.Unmarshal(text, &board))
	for _, p := range board.Panels {
		if p.Type != "row" && len(p.Targets) == 0 {
			t.Errorf("the panel %q has no expression", p.Title)
		}
		for _, target := range p.Targets {
			all = append(all, expression{p.Title, target.Expr})
		}
	}
	if len(all) < 30 {
		t.Errorf("%d expressions in the dashboard", len(all))
	}
	return all
}

func TestAnAddressOfMetricsThatIsTakenEndsTheStart(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "good.conf", testConfig)
	holder, err := net.Listen("tcp", "127.0.0.1:0")
	ok(t, err)
	defer holder.Close()
	writeFile(t, "servers", "127.0.0.1:1\n")
	for _, args := range []string{
		"acceptor --id 1 --config good.conf --interface lo --init --metrics", "client --id 1 --config good.conf --interface lo --metrics",
		"server --cluster servers --init --metrics",
	} {
		failsWith(t, cli.ExitFailed, append(strings.Fields(args), holder.Addr().String()), "--metrics", "another process listens there")
	}
	if _, err := os.Stat("paxos-data"); err == nil {
		t.Error("something was started")
	}
}
