//go:build integration

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/server/value"
)

// appendNumbers appends the integers from from to to.
func (s serving) appendNumbers(c *listclient.Client, from, to int) {
	s.t.Helper()
	var values []value.Value
	for n := from; n <= to; n++ {
		values = append(values, value.Int(int64(n)))
	}
	_, err := c.AppendAll(s.ctx, values)
	ok(s.t, err)
}

func TestATrimAsksAndTheCommandsBeginAtFirst(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1})
		s.appendNumbers(s.largeClient(), 0, 9)
		contains(t, ends(t, cli.ExitUsage, "use --yes", "trim", s.File(), "--before", "7"), "7 values, at indexes 0 to 6")
		contains(t, s.paxos("trim", s.File(), "--before", "7", "--dry-run"), "Lost:")
		ends(t, cli.ExitFailed, "--before 10 drops all", "trim", s.File(), "--before", "11", "--yes")
		s.says(numbers(0, 9), "list", s.File())

		s.says(`{"first":7,"length":10,"retention":{"max_bytes":0,"max_entries":0,"max_age_seconds":0}}`+"\n", "trim", s.File(), "--before", "7", "--yes", "--json")
		contains(t, s.paxos("trim", s.File(), "--before", "3"), "Nothing to do")
		for _, args := range [][]string{{"list"}, {"list", "--local"}, {"list", "--follow", "--limit", "3"}, {"export"}, {"export", "--local"}} {
			args = append(args, s.File())
			if got := ends(t, cli.ExitOK, "it begins at index 7", args...); got != numbers(7, 9) {
				t.Errorf("%v printed %q", args, got)
			}
			if got := ends(t, cli.ExitTrimmed, "begins at index 7", append(args, "--from", "0")...); got != "" {
				t.Errorf("%v printed %q before a gap", args, got)
			}
		}
		s.says("[7, 8, 9, 10]\n", "append", s.File(), "10")
		s.says(`[7, 8, 9, 10, "a"]`+"\n", "append", s.File(), "a", "--string")
		contains(t, s.paxos("status", s.File(), "--timeout", "60"), "The list begins at index 7. Retention: keep everything.")

		ok(t, s.Stop())
		contains(t, ends(t, cli.ExitOK, "it begins at index 7", "export", s.DataDir(1), "--indexes"), `{"index":7,"value":7}`)
		ends(t, cli.ExitTrimmed, "omit --from", "export", s.DataDir(1), "--from", "6")
	})
}

func TestAFollowerThatIsOvertakenFails(t *testing.T) {
	t.Parallel()
	s := serveProcesses(t, servers.Options{Count: 1})
	s.paxos("retention", s.File(), "--entries", "1")
	s.paxos("append", s.File(), "0")
	dir := t.TempDir()
	p := programTo(t, dir, dir+"/out", "list", s.File(), "--follow")
	p.until("the first value", func() bool { return readFile(t, dir+"/out") == "0\n" })
	s.post(1, "/v1/list", `{"values": [1, 2]}`)
	if code := p.wait(); code != cli.ExitTrimmed || readFile(t, dir+"/out") != "0\n" {
		t.Errorf("exit code %d after %q", code, readFile(t, dir+"/out"))
	}
	contains(t, p.stderr(), "the output is incomplete")
}

func TestATrimWorksWithoutSpaceAndAnEmptyListKeepsItsLength(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Args: []string{"--checkpoint-bytes", "4096"}})
		s.appendNumbers(s.largeClient(), 0, 4999)
		restart := func(args ...string) {
			for i := 1; i <= s.Count(); i++ {
				ok(t, s.Restart(i, args...))
			}
			for i := 1; i <= s.Count(); i++ {
				s.until("all servers to be ready", func() bool { return s.Ready(s.ctx, i) })
			}
		}
		restart("--reserve", fmt.Sprint(int64(1)<<60))
		c := s.largeClient()
		s.until("a full disk", func() bool {
			status, err := c.Status(s.ctx, s.Address(1))
			return err == nil && status.Full && status.Low
		})
		if code, answer := s.post(1, "/v1/list", `{"value": 1}`); code != http.StatusInsufficientStorage || !strings.Contains(answer, "paxos trim") {
			t.Errorf("an append: %d %s", code, answer)
		}
		contains(t, s.paxos("trim", s.File(), "--before", "5000", "--yes", "--timeout", "180"), "retains no values")

		restart()
		if got := ends(t, cli.ExitOK, "it begins at index 5000", "list", s.File(), "--timeout", "180"); got != "" {
			t.Errorf("the list has %.100q", got)
		}
		s.says("5000\n", "append", s.File(), "7", "--quiet")
	})
}

func TestALargeValueSurvivesATrimOfTheValuesAmongItsData(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Args: []string{"--max-value", "8MiB", "--checkpoint-bytes", "65536"}})
		c := s.largeClient()
		session, err := c.OpenSession(s.ctx, [16]byte{1})
		ok(t, err)
		early := []value.Value{document(100_000)}
		_, err = c.AppendIn(s.ctx, session.ID, 1, early)
		ok(t, err)
		s.appendNumbers(c, 1, 3000) // the data of the next value begins in the third chunk, and ends in the fourth
		late := document(2 << 20)
		at, err := c.Append(s.ctx, late)
		ok(t, err)
		_, err = c.Trim(s.ctx, at.Index)
		ok(t, err)

		added, err := s.Add()
		ok(t, err)
		s.paxos("member", "add", s.File(), s.Address(added), "--learner")
		ok(t, s.Start(added))
		s.until("the learner to catch up", func() bool { return s.Ready(s.ctx, added) })
		for i := 1; i <= added; i++ {
			if got := ends(t, cli.ExitOK, "it begins at index 3001", "export", s.Address(i), "--timeout", "180"); got != late.String()+"\n" {
				t.Errorf("server %d has %d bytes", i, len(got))
			}
		}
		// The index of the early value is known until its chunk is dropped.
		indexes, err := c.AppendIn(s.ctx, session.ID, 1, early)
		if e, _ := errors.AsType[*listclient.Error](err); err == nil && indexes[0] != 0 ||
			err != nil && (!errors.Is(err, listclient.ErrTrimmed) || e.Outcome != listclient.Done || e.First != at.Index) {
			t.Errorf("the retry of a trimmed value: %v, %v", indexes, err)
		}
		if n, err := c.Length(s.ctx); n != at.Index+1 || err != nil {
			t.Errorf("the length is %d: %v", n, err)
		}
	})
}

func TestTheRolesAreTrimmedAndALearnerSkipsNothingSilently(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	r := start(t)
	r.submit(numbers(1, 3000))
	r.printed(1, 3000)
	config := []string{"--config", r.ConfigPath(), "--timeout", "180", "--yes"}
	contains(t, given(t, "", append([]string{"trim", "--before", "2990"}, config...)...), "retains 10 values, at indexes 2,990 to 2,999")
	if log := readFile(t, r.LogPath(protocol.RoleProposer, 1)); !regexp.MustCompile(`"client":"[0-9.]+:[0-9]+".*"trim before 2990"`).MatchString(log) {
		t.Errorf("the leader did not log the trim with its origin: %s", log)
	}

	learner := []string{"learner", "--id", "2", "--config", r.ConfigPath(), "--data-dir", r.DataDir(protocol.RoleLearner, 2), "--follow=false"}
	if got := ends(t, cli.ExitOK, "first=2990", append(learner, "--init")...); got != numbers(2991, 3000) {
		t.Errorf("a new learner printed %.100q", got)
	}
	for _, from := range []string{"1", "5", "2990"} {
		ends(t, cli.ExitTrimmed, "--allow-gap", append(learner, "--from", from)...)
	}
	if got := ends(t, cli.ExitOK, "skips values", append(learner, "--from", "5", "--allow-gap")...); got != numbers(2991, 3000) {
		t.Errorf("with --allow-gap, it printed %.100q", got)
	}
	contains(t, given(t, "", append([]string{"retention", "--entries", "4", "--json"}, config...)...), `{"first":2996,"length":3000,"retention":{"max_bytes":0,"max_entries":4,`)
}

func TestOnlyTheAdminTokenTrimsAndItIsReloaded(t *testing.T) {
	t.Parallel()
	user, admin, old := tokenFile(t, "user"), tokenFile(t, "admin"), tokenFile(t, "admin")
	s := serveProcesses(t, servers.Options{Count: 1, Token: "user", Args: []string{"--token-file", user, "--admin-token-file", admin}})
	s.says("[1]\n", "append", s.File(), "1", "--token-file", user)
	s.says("[1, 2]\n", "append", s.File(), "2", "--token-file", admin)
	s.paxos("retention", s.File(), "--token-file", user)
	for _, args := range [][]string{
		{"trim", s.File(), "--before", "1", "--yes"}, {"retention", s.File(), "--entries", "5"},
		{"leader", "transfer", s.File()}, {"member", "remove", s.File(), "2"},
	} {
		ends(t, cli.ExitFailed, "requires the admin token", append(args, "--token-file", user)...)
	}
	s.paxos("trim", s.File(), "--before", "1", "--yes", "--token-file", admin)

	ok(t, os.WriteFile(admin, []byte("renewed"), 0o600))
	s.Process(1).Hangup()
	s.until("the reload", func() bool { return strings.Contains(readFile(t, s.LogPath(1)), "reloaded certificates") })
	ends(t, cli.ExitFailed, "bearer token", "trim", s.File(), "--before", "2", "--yes", "--token-file", old)
	s.paxos("trim", s.File(), "--before", "2", "--yes", "--token-file", admin)

	ends(t, cli.ExitUsage, "the same token", "server", "--cluster", s.File(), "--token-file", user, "--admin-token-file", user)
	ends(t, cli.ExitUsage, "--admin-token-file:", "server", "--cluster", s.File(), "--admin-token-file", admin+".missing")
}

func TestAReadTokenOnlyReadsAndItIsReloaded(t *testing.T) {
	simulate(t, func(t *testing.T) {
		user := tokenFile(t, "user")
		reader := tokenFile(t, "reader")
		s := serve(t, servers.Options{Count: 1, Token: "user", Args: []string{"--token-file", user, "--read-token-file", reader}})
		s.says("[1]\n", "append", s.File(), "1", "--token-file", user)
		s.paxos("status", s.File(), "--token-file", reader)
		ends(t, cli.ExitFailed, "permits only reads", "append", s.File(), "2", "--token-file", reader)
		ends(t, cli.ExitFailed, "permits only reads", "backup", s.File(), reader+".backup", "--token-file", reader)

		ok(t, os.WriteFile(reader, []byte("renewed"), 0o600))
		s.until("the reload", func() bool { return strings.Contains(readFile(t, s.LogPath(1)), "reloaded certificates") })
		ends(t, cli.ExitFailed, "bearer token", "list", s.File(), "--token-file", tokenFile(t, "reader"))
		s.says("1\n", "list", s.File(), "--token-file", reader)

		server := []string{"server", "--cluster", s.File(), "--read-token-file", reader}
		ends(t, cli.ExitUsage, "requires --token-file", server...)
		ends(t, cli.ExitUsage, "could write", append(server, "--token-file", reader)...)
		ends(t, cli.ExitUsage, "could write", append(server, "--token-file", user, "--admin-token-file", reader)...)
		ends(t, cli.ExitUsage, "--read-token-file:", append(server, "--token-file", user, "--read-token-file", reader+".missing")...)
	})
}

func TestAServerFromABackupLacksTheTrimmedValuesAndAgreesWithItsPeers(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		_, opened := s.post(1, "/v1/sessions", `{}`)
		var session struct{ Client uint64 }
		ok(t, json.Unmarshal([]byte(opened), &session))
		appendOnce := func(server int) {
			_, answer := s.post(server, "/v1/list?timeout=60s", fmt.Sprintf(`{"client": %d, "seq": 1, "values": ["personal", "kept"]}`, session.Client))
			contains(t, answer, `"indexes": [0,1]`)
		}
		appendOnce(1)
		s.paxos("trim", s.File(), "--before", "1", "--yes", "--timeout", "60")
		ok(t, s.Process(3).Stop())
		s.paxos("repair", "rebuild", s.DataDir(3), "--cluster", s.File(), "--yes", "--timeout", "60") // fetches a backup
		ok(t, s.Start(3))
		scraper := &scraper{t: t, client: *s.Client(), check: s.Check}
		s.until("the server to start", func() bool { return s.Ready(s.ctx, 3) })
		s.until("a comparison with the peers", func() bool {
			s.paxos("append", s.File(), "7")
			time.Sleep(time.Second) // replicas compare once whenever the list has become idle
			return figure(scraper.scrape(s.URL(3, "/metrics")), "paxos_comparisons_total") > 0
		})
		appendOnce(3)
		ok(t, s.Stop())

		if entries := s.paxos("inspect", "list", s.DataDir(3)); strings.Contains(entries, "personal") || !strings.Contains(entries, "kept") {
			t.Errorf("the restored list: %s", entries)
		}
		s.paxos("inspect", "verify", s.DataDir(3))
		s.paxos("inspect", "diff", s.DataDir(3), s.DataDir(1), s.DataDir(2))
	})
}

// beyondAnyDisk is a reserve that makes each disk a full one.
const beyondAnyDisk = "--reserve=1000000000000000000"

// restartWith stops a role, and starts it with other flags.
func (r roleCluster) restartWith(role protocol.Role, id int, args ...string) {
	r.t.Helper()
	r.Process(role, id).Kill()
	_, err := r.Start(role, id, args...)
	ok(r.t, err)
}

func TestFullAcceptorsDecideATrimWhileTheClientWaits(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	r := start(t)
	r.submit(numbers(1, 3000))
	r.printed(1, 3000)
	for id := 1; id <= 3; id++ {
		r.restartWith(protocol.RoleAcceptor, id, beyondAnyDisk)
	}
	waitOutput(t, "the status", func() bool {
		_, out, _ := call(t, "", "status", r.ConfigPath(), "--json")
		return strings.Contains(out, `"full":true,"may_fail":0`)
	})
	client := programWithin(t, []string{"sh", "-c", `seq 3001 3100 | "$@"`, "sh"}, r.Dir(), os.DevNull, "client", "1", r.ConfigPath())
	client.until("the reason", func() bool { return strings.Contains(client.stderr(), "paxos retention") })
	contains(t, given(t, "", "trim", r.ConfigPath(), "--before", "2990", "--timeout", "180", "--yes"), "retains 10 values")
	for id := 1; id <= 2; id++ {
		r.restartWith(protocol.RoleAcceptor, id)
	}
	if code := client.wait(); code != cli.ExitOK || r.printed(1, 3100) != numbers(1, 3100) {
		t.Errorf("want each value once; the client exited with %d: %s", code, client.stderr())
	}
}

func TestAFullLearnerDropsWhatIsTrimmedAndReportsItsGap(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	r := start(t)
	r.submit(numbers(1, 3000))
	learner := []string{"learner", "2", r.ConfigPath(), "--data-dir", r.DataDir(protocol.RoleLearner, 2), "--follow=false"}
	given(t, "", append(learner, "--init")...)
	r.submit(numbers(3001, 5000))
	given(t, "", "trim", r.ConfigPath(), "--before", "4990", "--timeout", "180", "--yes")

	// One run hears of the trim, and the next one has only its incomplete chunk to print.
	waitOutput(t, "a shorter output", func() bool {
		return ends(t, cli.ExitStorage, "paxos retention", append(learner, beyondAnyDisk)...) == numbers(2049, 3000)
	})
	ends(t, cli.ExitTrimmed, "--allow-gap", append(learner, "--from", "1")...)
	if got := given(t, "", append(learner, "--allow-gap")...); !strings.HasSuffix(got, numbers(4991, 5000)) {
		t.Errorf("with space, it printed %.100q", got)
	}
}
