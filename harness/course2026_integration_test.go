//go:build integration

package harness

import (
	"strings"
	"testing"

	"paxos/internal/lab/testutil/needs"
)

// run2026 is a run script in the style of the course's harness of 2026. It signals only its own children.
const run2026 = `#!/usr/bin/env bash
set -e
rm -rf logs && mkdir logs
echo '{"n": "3", "clients": {"ip": "239.1.2.3", "port": 5000}, "proposers": {"ip": "239.1.2.3", "port": 6000},
  "acceptors": {"ip": "239.1.2.3", "port": 7000}, "learners": {"ip": "239.1.2.3", "port": 8000}}' > logs/config.json
seq "$1" "$2" > logs/values
for i in 1 2 3; do python3 src/main.py -r acceptor -p $i & done
python3 src/main.py -r learner -p 2 --debug &> logs/learner2 &
python3 src/main.py -r proposer -p 1 -b 10 &
python3 src/main.py -r client -p 1 < logs/values
python3 src/main.py -r learner -p 1 &> logs/learner1 &
for _ in {1..2400}; do
    test "$(cat logs/learner[12] | wc -l)" -ge 200 && break
    sleep 0.1
done
pkill -P $$ -f 'python3 src/main.py'
wait
cmp logs/values logs/learner1
cmp logs/values logs/learner2
grep -q 'TRACE.* learner-2: ' logs/paxos-learner-2.log
echo "$(grep -cE '^[0-9]+$' logs/latency_client1) latencies"
`

func TestTheHarnessOf2026PassesTwiceInARow(t *testing.T) {
	needs.Namespaces(t, "unshare", "ip", "python3", "pkill")
	p := newRealWorkspace(t)
	p.env = append(withoutOurs(p.env), "TMPDIR="+p.tmp)
	p.run("cp", "-r", "project", "src")
	p.run("cp", binary(t), "src/paxos")
	p.write("run.sh", run2026)
	twice := inNamespace("bash", "-c", "./run.sh 1 100 && ./run.sh 101 200")
	if out := p.run(twice[0], twice[1:]...); strings.Count(out, "\n100 latencies\n") != 2 {
		t.Errorf("output:\n%s", out)
	}
}
