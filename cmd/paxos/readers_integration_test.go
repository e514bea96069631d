//go:build integration

package main

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paxos/cmd/paxos/internal/cli"
	servercmd "paxos/cmd/paxos/internal/servers"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
	"paxos/internal/sys/terminal"
	"paxos/server/listclient"
	"paxos/server/value"
)

// The members of the cluster in which the features meet. Server 1 is a full voter, too.
const (
	fullMember    = 2
	witnessMember = 3
	learnerMember = 4
)

// features is a cluster with large values, a witness, a learner, TLS and a token.
type features struct {
	serving
	keys   []string // flags of the commands
	client *listclient.Client
	values []value.Value
	first  int

	impatientWitness string            // the address of a proxy
	ofFullMember     map[string]string // further parts of stdout, by command line
}

func TestEveryReaderWorksWithEveryFeature(t *testing.T) {
	needs.LongRun(t)
	f := startFeatures(t)
	f.appendMany()
	f.readAll(f.stop)

	ok(t, f.Start(1))
	for i := fullMember; i <= learnerMember; i++ {
		f.startMember(i)
	}
	f.first = 1500
	f.until("a trim", func() bool { // it is refused until the leader has heard all members
		_, err := f.client.Trim(f.ctx, uint64(f.first))
		return err == nil
	})
	f.readAll(f.stop)

	// The votes of a witness count, and the list comes from the learner, whichever is named first.
	f.paxos("repair", "new-cluster", f.DataDir(witnessMember), f.DataDir(learnerMember), "--node", freeAddress(t), "--yes", "--i-accept-data-loss")
	f.says(f.describe().Replace("VALUES"), "export", f.DataDir(learnerMember))
}

// ofThreeValues has parts of stdout for the readers whose output in the table depends on the kind of member.
var ofThreeValues = map[string]string{
	"inspect DIR OTHER":      "index 2  7\n",
	"inspect decided DIR":    "1 command in 1 run",
	"inspect diff DIR OTHER": "              3 ",
	"inspect list DIR":       " 2  7\n",
	"inspect sessions DIR":   "\n         1  ",
	"inspect store DIR":      "3 entries",

	"repair new-cluster DIR --node FREE --dry-run": "): 3 entries",
}

// Three values never lead to a checkpoint. They are read while the members run, and after kill -9.
func TestEveryReaderShowsThreeValues(t *testing.T) {
	needs.LongRun(t)
	f := startFeatures(t)
	f.values = []value.Value{value.Int(5), value.Int(6)}
	f.ofFullMember = ofThreeValues
	_, err := f.client.AppendAll(f.ctx, f.values)
	ok(t, err)
	f.readAll(func(member int) { f.Process(member).Kill() })
}

func startFeatures(t *testing.T) *features {
	ca, token := needs.NewAuthority(t, "ca"), tokenFile(t, "secret")
	cert, key := ca.Issue("server")
	trust := &tls.Config{RootCAs: ca.Pool()}
	f := &features{keys: []string{"--tls-ca", ca.Path("ca.pem"), "--token-file", token}}
	f.serving = serveProcesses(t, servers.Options{
		Count: 2, TLS: trust, Token: "secret",
		Args: []string{"--tls-cert", cert, "--tls-key", key, "--peer-ca", ca.Path("ca.pem"), "--token-file", token, "--max-value", "1MiB"},
	})
	var err error
	f.client, err = listclient.New(listclient.Config{Servers: f.Addresses(), TLS: trust, Token: "secret", MaxValue: 1 << 20, GiveUp: 3 * time.Minute})
	ok(t, err)
	t.Cleanup(func() { f.client.Close() })
	f.add(2)
	pair, err := tls.LoadX509KeyPair(cert, key)
	ok(t, err)
	f.impatientWitness = f.impatient(witnessMember, &tls.Config{Certificates: []tls.Certificate{pair}})
	for i, kind := range []string{"--witness", "--learner"} {
		f.member(append([]string{"add", f.Address(witnessMember + i), kind}, f.keys...)...)
		f.startMember(witnessMember + i)
		f.until("the witness to vote", func() bool {
			m, err := f.client.Members(f.ctx)
			return err == nil && !m.Changing && m.Members[witnessMember-1].Voter
		})
	}
	return f
}

func (f *features) appendMany() {
	for n := range 2200 { // two chunks and the head, each with a large value
		if f.values = append(f.values, value.Int(int64(n))); n%1000 == 150 || n == 1700 {
			f.values[n] = document(70_000 + n)
		}
	}
	f.values[2190] = document(400_000)
	_, err := f.client.AppendAll(f.ctx, f.values)
	ok(f.t, err)
}

func (f *features) stop(member int) { ok(f.t, f.Process(member).Stop()) }

func (f *features) startMember(i int) {
	f.t.Helper()
	if i == witnessMember {
		ok(f.t, f.Start(i, "--witness"))
	} else {
		ok(f.t, f.Start(i))
	}
}

// describe returns the words that stand for the list in the table.
func (f *features) describe() *strings.Replacer {
	var values, objects strings.Builder
	for i := f.first; i < len(f.values); i++ {
		fmt.Fprintln(&values, f.values[i])
		fmt.Fprintf(&objects, "{\"index\":%d,\"value\":%s}\n", i, f.values[i])
	}
	return strings.NewReplacer("VALUES", values.String(), "OBJECTS", objects.String(), "COUNT", fmt.Sprint(len(f.values)-f.first),
		"LENGTH", terminal.Number(len(f.values)), "END", fmt.Sprint(len(f.values)), "LAST", terminal.Number(len(f.values)-1), "FIRST", fmt.Sprint(f.first))
}

// caughtUp waits until all members have the whole list, and know the leader.
func (f *features) caughtUp() {
	f.t.Helper()
	f.until("all members to catch up", func() bool {
		_, out, _ := call(f.t, "", append([]string{"status", f.File(), "--json", "--timeout", "60"}, f.keys...)...)
		var v servercmd.ClusterView
		ok(f.t, json.Unmarshal([]byte(out), &v))
		return v.Leader != 0 && len(v.Servers) == learnerMember && !slices.ContainsFunc(v.Servers, func(s servercmd.ServerView) bool {
			return s.Status == nil || s.Status.Leader != v.Leader || s.Status.Length != uint64(len(f.values)) || s.Status.First != uint64(f.first)
		})
	})
}

// readAll runs all readers for each kind of member in each state. It leaves all members stopped.
func (f *features) readAll(stop func(member int)) {
	f.values = append(f.values, value.Int(7))
	f.appendLast()
	members := []int{fullMember, witnessMember, learnerMember}
	for _, i := range members {
		f.read(i, memberRuns)
	}
	for _, i := range members {
		stop(i)
		f.read(i, memberRests)
		f.startMember(i)
		f.caughtUp()
	}
	for i := learnerMember; i >= 1; i-- {
		stop(i)
	}
	for _, i := range members {
		f.read(i, allRest)
	}
}

// appendLast appends the last value with the command that prints the list.
func (f *features) appendLast() {
	got := f.paxos(append([]string{"append", f.naming(witnessMember, learnerMember), "7"}, f.keys...)...)
	if want := "[" + strings.ReplaceAll(strings.TrimSpace(f.describe().Replace("VALUES")), "\n", ", ") + "]\n"; got != want {
		f.t.Errorf("append printed %d bytes, want %d: %.100q", len(got), len(want), got)
	}
	f.caughtUp()
}

// read runs the readers of a state for one member.
func (f *features) read(member int, now state) {
	list := f.describe()
	for _, r := range readers {
		if r.when&now == 0 {
			continue
		}
		refused := member == witnessMember && r.witness != cli.ExitOK
		created := filepath.Join(f.t.TempDir(), "new")
		var code int
		var stdout, stderr string
		command := func(t *testing.T, address, timeout string) {
			var args []string
			for word := range strings.FieldsSeq(r.line) {
				args = append(args, f.argument(list.Replace(word), member, address, created, timeout)...)
			}
			code, stdout, stderr = call(t, "", args...)
		}
		if refused && r.witness == cli.ExitFailed { // a client asks again until its timeout
			inSimulatedTime(f.t, func(t *testing.T) { command(t, f.impatientWitness, "1") })
		} else {
			command(f.t, f.Address(member), "180")
		}
		if part := f.ofFullMember[r.line]; member == fullMember && !strings.Contains(stdout, part) {
			f.t.Errorf("%s, state %d: no %q in:\n%s", r.line, now, part, stdout)
		}
		want := list.Replace(r.want)
		switch {
		case refused && code == r.witness && strings.Contains(stderr, "witness") && !strings.Contains(stderr, "damaged"):
		case refused, code != cli.ExitOK, !strings.Contains(stdout, want), strings.HasSuffix(want, "\n") && stdout != want:
			f.t.Errorf("%s, member %d, state %d, first %d: exit code %d, stdout %.80q, stderr %q", r.line, member, now, f.first, code, stdout, stderr)
		case strings.HasPrefix(r.line, "backup "):
			restored := f.t.TempDir()
			f.paxos("restore", created, restored, "--node", freeAddress(f.t), "--new-cluster", "--yes")
			f.says(list.Replace("VALUES"), "export", restored)
		}
	}
}

// argument returns the arguments that a word in the table stands for.
func (f *features) argument(word string, member int, address, created, timeout string) []string {
	switch word {
	case "KEYS":
		return append([]string{"--timeout", timeout}, f.keys...)
	case "FILE":
		word = filepath.Join(f.t.TempDir(), "servers")
		writeFile(f.t, word, address)
	case "ALL":
		word = f.naming(member, 1)
	case "ADDRESS":
		word = address
	case "DIR":
		word = f.DataDir(member)
	case "OTHER":
		word = f.DataDir(1)
	case "NEW":
		word = created
	case "FREE":
		word = freeAddress(f.t)
	}
	return []string{word}
}

// inSimulatedTime runs commands against impatient servers. The clock stands still while a goroutine waits for the network.
// So a timeout passes only in the pauses between attempts, and no response can be too late.
func inSimulatedTime(t *testing.T, commands func(*testing.T)) {
	now := time.Now()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now)) // the clock starts in 2000, when no certificate is valid
		commands(t)
	})
}
