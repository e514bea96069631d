package torture

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/local/servers"
)

func TestARoundIsCountedByWhatTheServerReports(t *testing.T) {
	const repaired = "[WARN] server-1: a part of the store is damaged"
	var d DamageRounds
	d.add("one", "", "[INFO] server-1: started")
	d.add("two", "", repaired)
	d.add("three", "", "[ERROR] server-1: the log is damaged; continuing with its intact records")
	d.add("four", "a page", repaired)
	d.add("five", "", repaired+"\n[WARN] rebuilding the store as a new member")
	if want := "Rounds of damage: 5; 1 harmless, 2 healed unattended, 1 rebuilt unattended, 1 needed an operator.\n  four: a page\n"; d.text() != want {
		t.Errorf("%q, want %q", d.text(), want)
	}
}

func TestOnlyExitsThatBlameTheStoreAskForAnOperator(t *testing.T) {
	for code, want := range map[string]string{"5": "exit code 5: this is why", "3": "exit code 3: this is why", "2": "", "0": ""} {
		f := newPlayed(t, 1, "echo started >&2; echo this is why >&2; exit "+code)
		ok(t, f.start(0))
		<-f.process(0).Done()
		p := &repairWatch{world: &world{fleet: f}}
		if err := p.await(t.Context(), 1); p.cause != want || (err == nil) != (want != "") {
			t.Errorf("exit code %s: cause %q, %v", code, p.cause, err)
		}
	}
}

func TestAServerThatReportsNoDamageFailsTheCheckIfItsFilesHaveSome(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"integrity": {"scrubbed_at": %q}}`, time.Now().Format(time.RFC3339Nano))
	}))
	defer s.Close()
	w := workloadAt(t, s.Listener.Addr().String())
	// The program plays the server's process and `paxos inspect verify`.
	program := filepath.Join(t.TempDir(), "paxos")
	ok(t, os.WriteFile(program, []byte("#!/bin/sh\ntest $1 = server && exec sleep 600\necho DAMAGED; exit 1\n"), 0o755))
	w.members[0].spec.Binary = program
	p := &repairWatch{world: &world{fleet: w.fleet, servers: w}}
	if err := p.run(t.Context(), false); err == nil || !strings.Contains(err.Error(), "DAMAGED") {
		t.Error(err)
	}
}

func TestOnlyPassesThatEndAfterTheDamageCount(t *testing.T) {
	damage := time.Unix(100, 0)
	p := &repairWatch{scrubbedAt: damage}
	for _, end := range []time.Time{{}, damage.Add(-time.Second), damage.Add(time.Second), damage.Add(time.Second)} {
		p.note(servers.Integrity{ScrubbedAt: end})
	}
	if p.passes != 1 {
		t.Errorf("%d passes, want 1", p.passes)
	}
}
