package harness

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"paxos/internal/testutil/needs"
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
	needs.Programs(t, "setsid", "timeout")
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

func TestARoleThatWasKilledWhileItMadeItsStoreMakesItAgain(t *testing.T) {
	p := newFakeWorkspace(t)
	p.env = append(p.env, "PAXOS_DATA="+p.dir)
	run := p.script("run.sh", oneAcceptor)
	p.run(run)
	must(t, os.Remove(filepath.Join(p.dir, "acceptor-1", identityName)))
	p.run(run)
	if second := readStarts(t, p.dir)[1]; !second.has("--init") {
		t.Errorf("started with %v", second.Args)
	}
}

// oneAcceptor checks that the acceptor has the process ID of the shell's child,
// so that only exec was used.
const oneAcceptor = `
./acceptor.sh 1 "$CONF" & echo $!
until grep -q '"Pid":'$! ../starts; do sleep 0.01; done 2>/dev/null
pkill -f "$CONF"; wait $!
`

func TestALaterRunStartsEmptyAndTheEarlierOneIsRemoved(t *testing.T) {
	p := newFakeWorkspace(t)
	run := p.script("run.sh", oneAcceptor)
	keys := map[string]bool{}
	for i := range 3 {
		p.run(run)
		last := readStarts(t, p.dir)[i]
		keys[last.flag("--run-key")] = true
		if !last.has("--init") {
			t.Errorf("run %d started with an existing store: %v", i+1, last.Args)
		}
		if folders := p.runFolders(); len(folders) != 1 {
			t.Errorf("folders after run %d: %v, want only that of this run", i+1, folders)
		}
	}
	if len(keys) != 3 {
		t.Errorf("keys of three runs: %v, want three different ones", keys)
	}
}

func TestNoWrapperStaysBehindARole(t *testing.T) {
	p := newFakeWorkspace(t)
	pid := strings.TrimSpace(p.run(p.script("run.sh", oneAcceptor)))
	if got := readStarts(t, p.dir)[0].Pid; pid == "" || pid != strconv.Itoa(got) {
		t.Errorf("the shell's child is process %s, the role is process %d", pid, got)
	}
}

func TestALivingRunIsLeftAloneByAnother(t *testing.T) {
	p := newFakeWorkspace(t)
	finish := p.background("long.sh", `./acceptor.sh 1 "$CONF" & read -r _; kill $!; wait`)
	folder := filepath.Dir(p.waitStarts(1)[0].flag("--data-dir"))
	other := p.write("other.conf", classicConfig)
	p.run(p.script("short.sh", strings.ReplaceAll(oneAcceptor, `"$CONF"`, other)))
	if _, err := os.Stat(folder); err != nil {
		t.Errorf("the folder of the active run was removed: %v", err)
	}
	finish()
	p.run("bash", "project/role.sh", "clean")
	if folders := p.runFolders(); len(folders) != 0 {
		t.Errorf("folders after both runs and role.sh clean: %v, want none", folders)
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

func TestPaxosDataNamesTheFolder(t *testing.T) {
	p := newFakeWorkspace(t)
	data := filepath.Join(p.dir, "some where")
	p.env = append(p.env, "PAXOS_DATA="+data)
	run := p.script("run.sh", oneAcceptor)
	p.run(run)
	p.run(run)
	for i, s := range readStarts(t, p.dir) {
		if s.flag("--data-dir") != filepath.Join(data, "acceptor-1") || s.has("--run-key") || s.has("--init") != (i == 0) {
			t.Errorf("run %d: %v", i+1, s.Args)
		}
	}
}

// Harnesses find roles by pkill -f with the config file, the script and ID, or the binary.
func TestTheCommandLineOfARoleNamesItsScriptAndConfig(t *testing.T) {
	p := newFakeWorkspace(t)
	p.run(p.script("run.sh", `
for role in acceptor proposer learner client; do
    ./$role.sh 2 "$CONF" < <(echo 17) >/dev/null &
    pids+=($!)
done
while [[ $(wc -l <../starts) != 4 ]]; do sleep 0.01; done 2>/dev/null
for pid in "${pids[@]}"; do tr '\0' ' ' <"/proc/$pid/cmdline"; echo; done >../lines
kill "${pids[@]}"
wait
true
`))
	text, err := os.ReadFile(filepath.Join(p.dir, "lines"))
	must(t, err)
	lines := strings.Split(string(text), "\n")
	binary, _ := os.Executable()
	for i, role := range []string{"acceptor", "proposer", "learner", "client"} {
		for _, want := range []string{role + ".sh 2 " + p.conf, binary + " " + role + " --id 2"} {
			if !strings.Contains(lines[i], want) {
				t.Errorf("command line %q does not contain %q", lines[i], want)
			}
		}
	}
}

func TestTheInterfaceIsLoopbackUnlessNamed(t *testing.T) {
	for _, c := range []struct{ name, env, config, want string }{
		{"nothing named", "", classicConfig, "lo"},
		{"by the environment", "PAXOS_INTERFACE=eth7", classicConfig, ""},
		{"by the config", "", classicConfig + "\tinterface eth7", ""},
		{"in a comment", "", classicConfig + "# interface eth7\n", "lo"},
		{"behind a byte-order mark", "", "\uFEFFinterface eth7\n" + classicConfig, ""},
		{"in UTF-16", "", "\xFF\xFE" + strings.Join(strings.Split(classicConfig+"interface eth7\r\n", ""), "\x00") + "\x00", ""},
		{"with CR as line ends", "", strings.ReplaceAll(classicConfig+"interface eth7\n", "\n", "\r"), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := newFakeWorkspace(t)
			p.write("paxos.conf", c.config)
			p.env = append(p.env, c.env)
			p.run(p.script("run.sh", oneAcceptor))
			if got := readStarts(t, p.dir)[0].flag("--interface"); got != c.want {
				t.Errorf("--interface %q, want %q", got, c.want)
			}
		})
	}
}

func TestTheBinaryIsFoundBesideTheScriptsOrInPath(t *testing.T) {
	p := newWorkspace(t)
	echo := "#!/bin/sh\necho \"found $0\"\n"
	acceptor := p.script("run.sh", `./acceptor.sh 1 "$CONF"`)

	bare := p.command(acceptor)
	bare.Env = append(bare.Env, "PATH=/usr/bin:/bin")
	if out, err := bare.CombinedOutput(); err == nil || !strings.Contains(string(out), "PAXOS_BIN") {
		t.Errorf("without a binary: %v, %s", err, out)
	}
	inPath := p.write("paxos", echo)
	p.env = append(p.env, "PATH="+p.dir+":/usr/bin:/bin")
	if out := p.run(acceptor); !strings.Contains(out, "found "+inPath) {
		t.Errorf("in PATH: %s", out)
	}
	beside := p.write("project/paxos", echo)
	if out := p.run(acceptor); !strings.Contains(out, "found "+beside) {
		t.Errorf("beside the scripts: %s", out)
	}
	named := p.write("named", echo)
	p.env = append(p.env, "PAXOS_BIN="+named)
	if out := p.run(acceptor); !strings.Contains(out, "found "+named) {
		t.Errorf("by PAXOS_BIN: %s", out)
	}
}

func TestASourceTreeWithoutABinaryReportsHowToBuildIt(t *testing.T) {
	p := newWorkspace(t)
	for _, dir := range []string{"cmd/paxos", "harness"} {
		must(t, os.MkdirAll(filepath.Join(p.dir, dir), 0o755))
	}
	p.write("go.mod", "module paxos\n")
	must(t, os.Rename(p.project, filepath.Join(p.dir, "harness", "paxos")))
	cmd := p.command(filepath.Join(p.dir, "harness/paxos/acceptor.sh"), "1", p.conf)
	cmd.Env = append(cmd.Env, "PATH=/usr/bin:/bin")
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "make build") {
		t.Errorf("%v, %s", err, out)
	}
}

func TestScriptsWorkThroughLinks(t *testing.T) {
	p := newFakeWorkspace(t)
	linked := filepath.Join(p.dir, "linked")
	must(t, os.Symlink(p.project, linked))
	apart := filepath.Join(p.dir, "apart")
	must(t, os.Mkdir(apart, 0o755))
	must(t, os.Symlink(filepath.Join(p.project, "acceptor.sh"), filepath.Join(apart, "acceptor.sh")))
	for _, folder := range []string{linked, apart} {
		p.env = append(p.env, "PROJECT="+folder)
		p.run(p.script("run.sh", oneAcceptor))
	}
	if starts := readStarts(t, p.dir); len(starts) != 2 || !starts[0].has("--run-key") || !starts[1].has("--run-key") {
		t.Errorf("started %v", starts)
	}
}

func TestWrongArgumentsAreNamed(t *testing.T) {
	p := newFakeWorkspace(t)
	for _, args := range [][]string{{}, {"1"}, {"0", p.conf}, {"x", p.conf}, {"1", "/no/such.conf"}} {
		out, err := p.command(filepath.Join(p.project, "acceptor.sh"), args...).CombinedOutput()
		var exit *exec.ExitError
		if !errors.As(err, &exit) || exit.ExitCode() != 2 || len(out) == 0 {
			t.Errorf("acceptor.sh %v: %v, %q; want exit code 2 and a message", args, err, out)
		}
	}
}
