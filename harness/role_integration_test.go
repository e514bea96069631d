//go:build integration

package harness

import (
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/needs"
)

// started returns the start of the role with the given ID.
func started(t *testing.T, starts []start, role, id string) start {
	t.Helper()
	for _, s := range starts {
		if s.Role == role && s.flag("--id") == id {
			return s
		}
	}
	t.Fatalf("no %s %s among %v", role, id, starts)
	return start{}
}

func TestHoweverAScriptStartsItsRolesTheyShareOneRun(t *testing.T) {
	needs.Programs(t, "setsid", "timeout", "pkill")
	p := newFakeWorkspace(t)
	p.script("helper.sh", `./learner.sh 3 "$CONF" &`)
	p.script("one.sh", `"./$1.sh" "$2" "$3" & wait`)
	p.run(p.script("run.sh", `
../one.sh proposer 4 "$CONF" &                  # a script of its own, for one role
while [[ $(wc -l <../starts) != 1 ]]; do sleep 0.01; done 2>/dev/null
(./acceptor.sh 1 "$CONF" &)                     # its parent is gone before it can look
./acceptor.sh 2 "$CONF" &
( cd /; "$PROJECT/acceptor.sh" 3 "$CONF" ) &
timeout 60 ./learner.sh 1 "$CONF" &
sh -c './learner.sh 2 "$CONF"; true' &
setsid ./proposer.sh 1 "$CONF" &
(./proposer.sh 3 "$CONF" & wait) &              # below a subshell that stays
( (sleep 0.1; ./proposer.sh 2 "$CONF" & ) & )
while [[ $(wc -l <../starts) != 9 ]]; do sleep 0.01; done
bash ../helper.sh                               # a script that knows the config file by itself
while [[ $(wc -l <../starts) != 10 ]]; do sleep 0.01; done
echo 17 | ./client.sh 1 "$CONF"
pkill -f "$CONF"
wait
true
`))
	starts := readStarts(t, p.dir)
	if len(starts) != 11 {
		t.Fatalf("%d roles were started, want 11: %v", len(starts), starts)
	}
	key := started(t, starts, "client", "1").flag("--run-key")
	if key == "" {
		t.Error("the client got no run key")
	}
	for _, s := range starts {
		want := ""
		if s.Role != "client" {
			want = filepath.Join(p.runFolders()[0], s.Role+"-"+s.flag("--id"))
		}
		if s.flag("--run-key") != key || s.flag("--data-dir") != want {
			t.Errorf("%s %s: run key %q in %q, want %q in %q", s.Role, s.flag("--id"), s.flag("--run-key"),
				s.flag("--data-dir"), key, want)
		}
	}
	if folders := p.runFolders(); len(folders) != 1 {
		t.Errorf("run folders %v, want one", folders)
	}
}

// An editor or a CI runner among the ancestors of a role can have a very long command line. A pattern
// that takes quadratic time would need minutes or hours for these twenty.
func TestARoleStartsBelowVeryLongCommandLines(t *testing.T) {
	p := newFakeWorkspace(t)
	p.write("name", strings.Repeat("word ", 25_000))
	defer p.background("run.sh", `
if ((${1:-0} < 20)); then
    (exec -a "$(<../name)" bash ../run.sh $((${1:-0} + 1)))
else
    ./acceptor.sh 1 "$CONF" & read -r _; kill $!; wait
fi
true`)()
	if s := p.waitStarts(1)[0]; !s.has("--run-key") {
		t.Errorf("started without a run: %v", s.Args)
	}
}

func TestAKilledRoleFindsItsFolderAgain(t *testing.T) {
	needs.Programs(t, "pkill")
	p := newFakeWorkspace(t)
	p.run(p.script("run.sh", `
./acceptor.sh 1 "$CONF" & acceptor=$!
while [[ $(wc -l <../starts) != 1 ]]; do sleep 0.01; done 2>/dev/null
kill -9 $acceptor; wait $acceptor
(./acceptor.sh 1 "$CONF" &)
while [[ $(wc -l <../starts) != 2 ]]; do sleep 0.01; done
pkill -f "$CONF"
`))
	starts := readStarts(t, p.dir)
	first, second := starts[0], starts[1]
	if first.flag("--data-dir") != second.flag("--data-dir") || first.flag("--run-key") != second.flag("--run-key") {
		t.Errorf("restarted with %v, first start with %v", second.Args, first.Args)
	}
	if !first.has("--init") || second.has("--init") {
		t.Errorf("want --init at the first start only, got %v, then %v", first.Args, second.Args)
	}
}

// interactive runs lines in an interactive shell on a terminal.
func (p *workspace) interactive(lines string) {
	p.t.Helper()
	needs.Programs(p.t, "script")
	cmd := p.command("script", "-qec", "bash --norc -i", "/dev/null")
	cmd.Stdin = strings.NewReader("cd \"$PROJECT\"\n" + lines + "\nexit 0\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		p.t.Fatalf("script: %v\n%s", err, out)
	}
}

func TestStartedByHandARoleKeepsItsDataNextToTheConfig(t *testing.T) {
	p := newFakeWorkspace(t)
	typed := `(timeout -s TERM 60 ./acceptor.sh 1 ../paxos.conf & pid=$!
until grep -c . ../starts | grep -qx WANT; do sleep 0.01; done 2>/dev/null; kill $pid; wait $pid)`
	p.interactive(strings.ReplaceAll(typed, "WANT", "1"))
	p.interactive(strings.ReplaceAll(typed, "WANT", "2"))
	starts := readStarts(t, p.dir)
	if len(starts) != 2 {
		t.Fatalf("started %v, want two", starts)
	}
	for i, s := range starts {
		if s.flag("--run-key") != "" || s.flag("--data-dir") != filepath.Join(p.dir, "paxos-data", "acceptor-1") {
			t.Errorf("start %d: %v", i+1, s.Args)
		}
		if s.has("--init") != (i == 0) {
			t.Errorf("start %d: want --init at the first start only: %v", i+1, s.Args)
		}
	}
	if folders := p.runFolders(); len(folders) != 0 {
		t.Errorf("run folders %v, want none", folders)
	}
}

func TestARoleStartedByHandJoinsARunThatLives(t *testing.T) {
	needs.Programs(t, "pkill")
	p := newFakeWorkspace(t)
	finish := p.background("long.sh", `./acceptor.sh 1 "$CONF" & read -r _; pkill -f "$CONF"; wait`)
	p.waitStarts(1)
	p.interactive(`(./acceptor.sh 2 "$CONF" & until grep -c . ../starts | grep -qx 2; do sleep 0.01; done)`)
	starts := p.waitStarts(2)
	if starts[0].flag("--run-key") != starts[1].flag("--run-key") {
		t.Errorf("started by hand with %v, by the run with %v", starts[1].Args, starts[0].Args)
	}
	finish()
}
