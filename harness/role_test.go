package harness

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"paxos/internal/sys/terminal"
)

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
kill $!; wait $!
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
	p.run(p.script("short.sh", strings.ReplaceAll(oneAcceptor, `"$CONF"`, terminal.ShellWords(other))))
	if _, err := os.Stat(folder); err != nil {
		t.Errorf("the folder of the active run was removed: %v", err)
	}
	finish()
	p.run("bash", "project/role.sh", "clean")
	if folders := p.runFolders(); len(folders) != 0 {
		t.Errorf("folders after both runs and role.sh clean: %v, want none", folders)
	}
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

// The flag --interface would override the environment and the config file.
func TestTheInterfaceIsLoopbackUnlessNamed(t *testing.T) {
	p := newFakeWorkspace(t)
	p.run(p.script("run.sh", oneAcceptor))
	if s := readStarts(t, p.dir)[0]; s.flag("--default-interface") != "lo" || s.has("--interface") {
		t.Errorf("arguments %q, want only --default-interface lo", s.Args)
	}
}

// Without the variable, the binary refuses an interface or addresses that a harness names.
func TestRolesMayLeaveLoopbackWithoutAKeyUnlessForbidden(t *testing.T) {
	for env, want := range map[string]string{"": "true", "PAXOS_INSECURE=false": "false"} {
		t.Run(want, func(t *testing.T) {
			p := newFakeWorkspace(t)
			p.env = append(p.env, env)
			p.run(p.script("run.sh", oneAcceptor))
			if got := readStarts(t, p.dir)[0].Insecure; got != want {
				t.Errorf("PAXOS_INSECURE is %q, want %q", got, want)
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

func TestAnAcceptorOfTheHarnessReservesNoSpace(t *testing.T) {
	p := newFakeWorkspace(t)
	p.run(p.script("run.sh", oneAcceptor))
	if start := readStarts(t, p.dir)[0]; start.flag("--reserve") != "0" {
		t.Errorf("started with %v", start.Args)
	}
}
