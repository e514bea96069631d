package harness

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// quick has the settings for runs with minimal waits.
var quick = []string{
	"HARNESS_WAIT_ACCEPTORS=0.1", "HARNESS_WAIT_LEARNERS=0.1", "HARNESS_WAIT_PROPOSERS=0.3", "HARNESS_WAIT_END=0.3",
}

// outer copies this project's run scripts into the place and returns their folder.
func (p *workspace) outer(settings ...string) string {
	p.t.Helper()
	folder := filepath.Join(p.dir, "outer")
	must(p.t, os.Mkdir(folder, 0o755))
	scripts, err := filepath.Glob("*.sh")
	must(p.t, err)
	for _, script := range scripts {
		content, err := os.ReadFile(script)
		must(p.t, err)
		p.write(filepath.Join("outer", script), string(content))
	}
	p.env = append(append(p.env, quick...), settings...)
	return folder
}

func TestOneAcceptorIsARunInWhichNothingIsLearned(t *testing.T) {
	p := newFakeWorkspace(t)
	out := p.run(filepath.Join(p.outer(), "run_1acceptor.sh"), "../project", "100")
	if !strings.Contains(out, "OK    nothing was learned") {
		t.Errorf("output:\n%s", out)
	}
}

func TestALearnedValueWithoutAMajorityIsAFailure(t *testing.T) {
	p := newFakeWorkspace(t)
	outer := p.outer()
	// Wait until a value is learned, however slow the machine is.
	learned := `for _ in {1..2400}; do [[ -s $out/learn1 ]] && break; sleep 0.05; done`
	script := p.write("outer/two.sh", strings.NewReplacer(
		"acceptors=1", "acceptors=2", "check_nothing_learned", learned+"\ncheck_nothing_learned",
	).Replace(p.read("outer/run_1acceptor.sh")))
	if out, err := p.command(script, "../project", "100").CombinedOutput(); err == nil {
		t.Errorf("the run in %s passed although two acceptors learned a value:\n%s", outer, out)
	}
}

func TestARoleThatDiesByItselfIsAFailure(t *testing.T) {
	p := newFakeWorkspace(t)
	outer := p.outer()
	p.write("project/proposer.sh", "#!/bin/sh\necho 'no disk' >&2; touch \"dead-$1\"; exit 4\n")
	// Continue only after both proposers have exited, however slow the machine is.
	p.write("project/client.sh", "#!/bin/sh\nuntil test -e dead-1 -a -e dead-2; do sleep 0.01; done\n"+
		strings.TrimPrefix(p.read("project/client.sh"), "#!/usr/bin/env bash\n"))
	out, err := p.command(filepath.Join(outer, "run.sh"), "../project", "100").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "exit code 4") || !strings.Contains(string(out), "no disk") {
		t.Errorf("%v\n%s", err, out)
	}
}

func (p *workspace) read(name string) string {
	p.t.Helper()
	content, err := os.ReadFile(filepath.Join(p.dir, name))
	must(p.t, err)
	return string(content)
}

func TestTheJudgeFindsWhatIsWrong(t *testing.T) {
	for _, c := range []struct{ name, prop1, learn1, learn2, killed, fails string }{
		{"all well", "1\n2\n2\n", "2\n1\n2\n", "2\n1\n2\n", "2\n1", ""},
		{"another order", "1\n2\n", "1\n2\n", "2\n1\n", "", "same order"},
		{"one list is shorter", "1\n2\n", "1\n2\n", "1\n", "", "same order|were learned"},
		{"a value from nowhere", "1\n", "1\n3\n", "1\n3\n", "", "no client sent"},
		{"a value learned twice", "1\n2\n", "1\n2\n1\n", "1\n2\n1\n", "", "no client sent"},
		{"a lost value", "1\n2\n", "1\n", "1\n", "", "were learned"},
		{"a lost value that another one equals", "1\n1\n", "1\n", "1\n", "", "were learned"},
		{"nothing learned", "1\n", "", "", "", "the value that was sent was learned"},
		{"another list after a restart", "1\n2\n", "1\n2\n", "1\n2\n", "2\n", "same list again"},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := newWorkspace(t)
			outer := p.outer()
			files := map[string]string{"prop1": c.prop1, "learn1": c.learn1, "learn2": c.learn2}
			if c.killed != "" {
				files["learn2.killed1"] = c.killed
			}
			for name, content := range files {
				p.write(name, content)
			}
			out, err := p.command(filepath.Join(outer, "check_all.sh"), p.dir).Output()
			if (err != nil) != (c.fails != "") {
				t.Errorf("check_all.sh: %v", err)
			}
			if failed := failedClaims(string(out)); !slices.EqualFunc(failed, wantClaims(c.fails), strings.Contains) {
				t.Errorf("failed checks %q, want %q", failed, wantClaims(c.fails))
			}
		})
	}
}

// failedClaims returns the failed checks in the output of check_all.sh.
func failedClaims(report string) (claims []string) {
	for line := range strings.Lines(report) {
		if claim, failed := strings.CutPrefix(line, "FAIL"); failed {
			claims = append(claims, strings.TrimSpace(claim))
		}
	}
	return claims
}

// wantClaims splits "a|b" into its parts.
func wantClaims(claims string) []string {
	if claims == "" {
		return nil
	}
	return strings.Split(claims, "|")
}

func TestTheGeneratorPrintsRandomNumbers(t *testing.T) {
	p := newWorkspace(t)
	generate := filepath.Join(p.outer(), "generate.sh")
	values := strings.Fields(p.run(generate, "10000"))
	different := map[string]bool{}
	for _, v := range values {
		if len(v) > 5 || len(v) == 5 && v > "32767" {
			t.Fatalf("generated %s, want 0 to 32767", v)
		}
		different[v] = true
	}
	// 10,000 draws of 32,768 numbers hit about 8,600 of them.
	if len(values) != 10000 || len(different) < 8000 {
		t.Errorf("%d values, %d different ones", len(values), len(different))
	}
	if first, second := p.run(generate, "5", "7"), p.run(generate, "5", "7"); first != second {
		t.Errorf("output with the same seed: %q, then %q", first, second)
	}
}

func TestARunUsesTheSettingsInPaxosConf(t *testing.T) {
	const edited = "# ours\nclients   239.0.0.1 5000\nproposers 239.0.0.1 6000\nacceptors 239.0.0.9 7000\nlearners\t239.0.0.1 8000\nttl 2\nkey_file key\ntimeout 0.1 # slow"
	for name, text := range map[string]string{
		"plain":   edited,
		"Notepad": "\ufeff" + strings.ReplaceAll(edited, "\n", "\r\n"),
		"UTF-16":  "\xff\xfe" + strings.Join(strings.Split(edited, ""), "\x00") + "\x00",
	} {
		t.Run(name, func(t *testing.T) {
			p := newFakeWorkspace(t)
			outer := p.outer("HARNESS_SETTINGS=ttl 3")
			p.write("outer/paxos.conf", text)
			p.write("outer/key", "the secret")
			out := p.run(p.script("outer/show.sh", `. "`+outer+`/steps.sh"; setup ../project 1; cat "$conf" "${conf%/*}/paxos.key"`))
			want := `setting: timeout 0.1 clients 239.0.0.1 \d{5} proposers 239.0.0.1 \d{5} acceptors 239.0.0.9 7000 learners 239.0.0.1 \d{5} ttl 3 key_file paxos.key timeout 0.1 the secret$`
			if !regexp.MustCompile(want).MatchString(strings.Join(strings.Fields(out), " ")) {
				t.Errorf("the run has this config file:\n%s", out)
			}
		})
	}
}

func TestARunStartsAllAcceptorsAndKeepsTheGroupsOfKeptStores(t *testing.T) {
	p := newFakeWorkspace(t)
	outer := p.outer("HARNESS_SETTINGS=acceptor_count 5", "PAXOS_DATA=kept")
	out := p.run(p.script("outer/show.sh", `. "`+outer+`/steps.sh"; setup ../project 1; cat "$conf"; echo "starts $acceptors"`))
	if !strings.Contains(out, "239.0.0.1 7000") || !strings.Contains(out, "starts 5") {
		t.Error(out)
	}
}

func TestStoresThatAreKeptOutliveTheLinkToThem(t *testing.T) {
	p := newFakeWorkspace(t)
	outer := p.outer("PAXOS_DATA=kept")
	p.run(filepath.Join(outer, "run.sh"), "../project", "1")
	linked := p.read("outer/out/stores/acceptor-1/" + identityName)
	must(t, os.Symlink(p.project, filepath.Join(outer, "paxos"))) // clean.sh calls its role.sh
	p.run(filepath.Join(outer, "clean.sh"))
	if kept := p.read("project/kept/acceptor-1/" + identityName); kept != linked {
		t.Errorf("the identity was %q, and is %q", linked, kept)
	}
}
