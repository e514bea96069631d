package harness

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"paxos/internal/testutil/needs"
	"paxos/internal/testutil/race"
	"paxos/internal/testutil/size"
)

// binary returns the path of the real binary. The first call builds it.
func binary(t *testing.T) string {
	t.Helper()
	file, err := builtBinary()
	must(t, err)
	return file
}

var builtBinary = sync.OnceValues(func() (string, error) {
	if err := lookAtSources(); err != nil {
		return "", err
	}
	file := filepath.Join(buildDir, "paxos")
	if out, err := exec.Command("go", "build", "-ldflags=-w", "-o", file, "../cmd/paxos").CombinedOutput(); err != nil {
		return "", fmt.Errorf("building the binary: %w\n%s", err, out)
	}
	return file, nil
})

// lookAtSources makes go test rerun these tests when a source file changes,
// instead of using cached results. go test tracks the files that a test accesses
// itself, but not those that its child processes access.
func lookAtSources() error {
	return filepath.WalkDir("..", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" {
			return err
		}
		_, err = os.Stat(path)
		return err
	})
}

// newRealWorkspace returns a place with this project's scripts and the real binary.
func newRealWorkspace(t *testing.T, settings ...string) *workspace {
	t.Helper()
	needs.LongRun(t)
	p := newWorkspace(t)
	p.env = append(p.env, "PAXOS_BIN="+binary(t))
	p.outer(append([]string{"HARNESS_WAIT_PROPOSERS=1", "HARNESS_WAIT_END=0"}, settings...)...)
	return p
}

// inNamespace returns a command that runs another one in a separate network
// namespace, with multicast on its loopback interface.
func inNamespace(command ...string) []string {
	setUp := `ip link set lo up && ip link set lo multicast on && ip route add 224.0.0.0/4 dev lo && exec "$@"`
	return append([]string{"unshare", "--net", "--", "bash", "-c", setUp, "bash"}, command...)
}

// runAndJudge runs a script and then check_all.sh, and prints the logs of the
// roles if either fails.
func (p *workspace) runAndJudge(command ...string) {
	p.t.Helper()
	script := filepath.Join(p.dir, "outer", command[0])
	out, err := p.command(script, command[1:]...).CombinedOutput()
	if err != nil {
		p.t.Errorf("%v: %v\n%s", command, err, out)
	}
	if out, err := p.command(filepath.Join(p.dir, "outer/check_all.sh")).CombinedOutput(); err != nil {
		p.t.Errorf("check of %v: %v\n%s", command, err, out)
	}
	if p.t.Failed() {
		logs, _ := p.command("bash", "-c", "tail -n 20 outer/out/log/*.log").CombinedOutput()
		p.t.Logf("logs of the roles:\n%s", logs)
	}
}

func TestRealProcessesOnLoopback(t *testing.T) {
	newRealWorkspace(t).runAndJudge("run.sh", "../project", size.Pick("2000", "10000"))
}

func TestRealProcessesWithALateLearner(t *testing.T) {
	newRealWorkspace(t).runAndJudge("run_catch_up.sh", "../project", size.Pick("2000", "10000"))
}

func TestRealProcessesWithASecondAcceptorLater(t *testing.T) {
	newRealWorkspace(t, "HARNESS_WAIT_END=1").runAndJudge("run_1to2acceptor.sh", "../project", size.Pick("2000", "10000"))
}

func TestRealProcessesUnderLoss(t *testing.T) {
	needs.Namespaces(t, "unshare", "ip", "iptables")
	for _, percent := range size.Pick([]string{"50"}, []string{"10", "50"}) {
		t.Run(percent+" percent", func(t *testing.T) {
			newRealWorkspace(t).runAndJudge("run_loss.sh", "../project", size.Pick("2000", "10000"), percent)
		})
	}
}

func TestRealProcessesWithoutMulticast(t *testing.T) {
	needs.Namespaces(t, "unshare", "ip", "iptables")
	conf, err := os.ReadFile("unicast.conf")
	must(t, err)
	p := newRealWorkspace(t, "HARNESS_RUN=run_kill.sh")
	p.env = append(p.env, "HARNESS_CONF="+p.write("unicast.conf", string(conf)))
	p.runAndJudge("run_loss.sh", "../project", "20000", "10", "everything", "leader")
}

// The processes are always built without the race detector. A test run with it kills only one of them.
func TestRealProcessesThatAreKilled(t *testing.T) {
	for _, what := range race.First(1, []string{"acceptor", "all-acceptors", "leader", "learner", "everything"}) {
		t.Run(what, func(t *testing.T) {
			newRealWorkspace(t).runAndJudge("run_kill.sh", "../project", size.Pick("20000", "100000"), what)
		})
	}
}

func TestRealProcessesThatAreKilledUnderLoss(t *testing.T) {
	needs.Namespaces(t, "unshare", "ip", "iptables")
	newRealWorkspace(t, "HARNESS_RUN=run_kill.sh").runAndJudge("run_loss.sh", "../project", "20000", "10", "everything")
}

// classicRun is a run script in the style of the classic harness, with shorter waits.
// The last wait ends when all values are learned, because the machine may be busy.
const classicRun = `#!/usr/bin/env bash

projdir="$1"
conf=` + "`pwd`" + `/paxos.conf
n="$2"
KILLCMD="pkill -f $conf"
$KILLCMD

cd $projdir
../generate.sh $n > ../prop1
../generate.sh $n > ../prop2

./acceptor.sh 1 $conf &
./acceptor.sh 2 $conf &
./acceptor.sh 3 $conf &
sleep 0.3
./learner.sh 1 $conf > ../learn1 &
./learner.sh 2 $conf > ../learn2 &
sleep 0.3
./proposer.sh 1 $conf &
./proposer.sh 2 $conf &
sleep 0.5
./client.sh 1 $conf < ../prop1 &
./client.sh 2 $conf < ../prop2 &
for _ in {1..2400}; do
    test $(cat ../learn1 ../learn2 | wc -l) -ge $((4 * n)) && break
    sleep 0.1
done
$KILLCMD
wait
cd ..
`

// TestAForeignHarnessPassesSeveralTimesInARow copies the project folder and the binary into an
// independent harness with the classic config file, and removes nothing between the runs.
func TestAForeignHarnessPassesSeveralTimesInARow(t *testing.T) {
	needs.Namespaces(t, "unshare", "ip", "iptables")
	p := newRealWorkspace(t)
	p.env = withoutOurs(p.env)
	p.env = append(p.env, "TMPDIR="+p.tmp)
	p.run("cp", binary(t), "project/paxos")
	p.write("generate.sh", p.read("outer/generate.sh"))
	p.write("run.sh", classicRun)
	runs := size.Pick(2, 5)
	loop := inNamespace("bash", "-c", fmt.Sprintf("for i in {1..%d}; do ./run.sh project 5000; outer/check_all.sh . || exit 1; done", runs))
	out, err := p.command(loop[0], loop[1:]...).CombinedOutput()
	if passed := strings.Count(string(out), "OK  "); err != nil || passed != 3*runs {
		t.Errorf("%v, %d checks passed of %d\n%s", err, passed, 3*runs, out)
	}
}
