//go:build integration

package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/needs"
	"paxos/internal/lab/testutil/size"
)

// inNamespace returns a command that runs another one in a separate network
// namespace, with multicast on its loopback interface.
func inNamespace(command ...string) []string {
	setUp := `ip link set lo up && ip link set lo multicast on && ip route add 224.0.0.0/4 dev lo && exec "$@"`
	return append([]string{"unshare", "--net", "--", "bash", "-c", setUp, "bash"}, command...)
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

func TestLossNeedsNoRoot(t *testing.T) {
	const nobody = "65534"
	needs.Root(t) // to become another user
	needs.Namespaces(t, "unshare", "ip", "iptables", "setpriv")
	asNobody := []string{"--reuid", nobody, "--regid", nobody, "--clear-groups"}
	if err := exec.Command("setpriv", append(asNobody, "unshare", "--net", "--map-root-user", "true")...).Run(); err != nil {
		needs.SkipIf(t, fmt.Errorf("it needs user namespaces for users other than root: %w", err))
	}
	p := newRealWorkspace(t)
	p.run("cp", binary(t), "built")
	p.env = append(p.env, "PAXOS_BIN="+filepath.Join(p.dir, "built"), "PATH=/usr/bin:/bin") // a user's PATH lacks iptables
	p.run("chown", "-R", nobody, filepath.Dir(p.dir))
	out := p.run("setpriv", append(asNobody, "outer/run_loss.sh", "../project", "200")...)
	if !strings.Contains(out, "losing 10 %") {
		t.Errorf("the run reports no loss:\n%s", out)
	}
	p.run(filepath.Join(p.dir, "outer/check_all.sh"))
	// A folder under the id 0 would lock root, and all other users, out of the harness.
	if runs, _ := filepath.Glob(filepath.Join(p.tmp, "paxos-*")); len(runs) != 1 || !strings.Contains(runs[0], "paxos-"+nobody+"@") {
		t.Errorf("the folders of runs are %q, want only that of user %s", runs, nobody)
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
	for _, what := range size.FirstWithRace(1, []string{"acceptor", "all-acceptors", "leader", "learner", "everything"}) {
		t.Run(what, func(t *testing.T) {
			newRealWorkspace(t).runAndJudge("run_kill.sh", "../project", size.Pick("20000", "100000"), what)
		})
	}
}

// With two values and three kills, the last kill waits for both values.
func TestAKillAfterTheLastValueIsNoted(t *testing.T) {
	p := newRealWorkspace(t)
	out := p.run(filepath.Join(p.dir, "outer/run_kill.sh"), "../project", "1", "acceptor", "acceptor", "acceptor")
	if !strings.Contains(out, "meets an idle cluster") {
		t.Errorf("the run does not report that its kills met an idle cluster:\n%s", out)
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
pkill -f "$conf"

cd $projdir
../generate.sh $n > ../prop1
../generate.sh $n > ../prop2

./acceptor.sh 1 "$conf" &
./acceptor.sh 2 "$conf" &
./acceptor.sh 3 "$conf" &
sleep 0.3
./learner.sh 1 "$conf" > ../learn1 &
./learner.sh 2 "$conf" > ../learn2 &
sleep 0.3
./proposer.sh 1 "$conf" &
./proposer.sh 2 "$conf" &
sleep 0.5
./client.sh 1 "$conf" < ../prop1 &
./client.sh 2 "$conf" < ../prop2 &
for _ in {1..2400}; do
    test $(cat ../learn1 ../learn2 | wc -l) -ge $((4 * n)) && break
    sleep 0.1
done
pkill -f "$conf"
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
