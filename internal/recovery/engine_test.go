package recovery

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/engine"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/ensure"
	"paxos/storage"
)

// ledger is the state machine of a program. Each caller numbers
// its commands, and the ledger detects missing and duplicate ones.
type ledger struct {
	Last  [callers]uint32
	Count uint64
	Wrong string
}

const callers = 32

func (l *ledger) Apply(command []byte) any {
	caller, number := command[0], binary.LittleEndian.Uint32(command[1:])
	if number != l.Last[caller]+1 && l.Wrong == "" {
		l.Wrong = fmt.Sprintf("command %d of caller %d after %d", number, caller, l.Last[caller])
	}
	l.Last[caller] = number
	l.Count++
	return nil
}

func (l *ledger) Snapshot(w io.Writer) error { return gob.NewEncoder(w).Encode(l) }

func (l *ledger) Restore(r io.Reader) error {
	*l = ledger{}
	return gob.NewDecoder(r).Decode(l)
}

// order returns a command that does not compress.
func order(caller int, number uint32) []byte {
	command := binary.LittleEndian.AppendUint32([]byte{byte(caller)}, number)
	for len(command) < 512 {
		command = binary.LittleEndian.AppendUint64(command, rand.Uint64())
	}
	return command
}

// childVariable makes the test program run the cluster that the test kills. Its arguments are a
// directory, the bytes between images and between checkpoints, and the peers' addresses.
const childVariable = "PAXOS_RECOVERY_TEST_CHILD"

func TestMain(m *testing.M) {
	if os.Getenv(childVariable) != "" {
		fmt.Println(child(os.Args[1], os.Args[2], os.Args[3], os.Args[4:]))
		os.Exit(1) // the parent must kill it first
	}
	os.Exit(m.Run())
}

// child runs two nodes of three, so that each of them has voted
// for every acknowledged command. It prints these commands.
func child(dir, snapshot, checkpoint string, peers []string) error {
	o := engine.Options{Peers: peers, Init: true}
	if _, err := fmt.Sscan(snapshot+" "+checkpoint, &o.SnapshotBytes, &o.CheckpointBytes); err != nil {
		return err
	}
	var nodes []*engine.Engine
	for i, self := range peers[:2] {
		o.Dir, o.Self, o.Machine = filepath.Join(dir, fmt.Sprint(i+1)), self, &ledger{}
		e, err := engine.Start(context.Background(), o)
		if err != nil {
			return err
		}
		nodes = append(nodes, e)
	}
	failed := make(chan error)
	for caller := range callers {
		go func() {
			for number := uint32(1); ; number++ {
				if _, err := nodes[caller%2].Propose(context.Background(), order(caller, number)); err != nil {
					failed <- err
					return
				}
				fmt.Println("done", caller, number)
				// The nodes take turns with their images, and a fast run could end before the first node has had its share.
				if number%16 == 0 && number <= 64 {
					if err := nodes[0].TakeImage(context.Background()); err != nil {
						failed <- err
						return
					}
				}
			}
		}()
	}
	return <-failed
}

// killedCluster kills a cluster after enough acknowledged commands. It returns the
// directories of the two nodes that ran, and the last command acknowledged to each caller.
func killedCluster(t *testing.T, snapshot, checkpoint, enough int) (dirs [2]string, acked [callers]uint32) {
	t.Helper()
	peers, err := servers.FreeAddresses(3)
	must(t, err)
	dir := t.TempDir()
	cmd := ensure.Tied(t, exec.CommandContext(patient(t), os.Args[0], append([]string{dir, fmt.Sprint(snapshot), fmt.Sprint(checkpoint)}, peers...)...))
	cmd.Env = append(os.Environ(), childVariable+"=1")
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	total := 0
	for lines := bufio.NewScanner(out); lines.Scan(); {
		var caller int
		var number uint32
		if _, err := fmt.Sscanf(lines.Text(), "done %d %d", &caller, &number); err != nil {
			t.Fatalf("unexpected output of the child: %q", lines.Text())
		}
		acked[caller] = number
		if total++; total == enough {
			_ = cmd.Process.Kill()
		}
	}
	_ = cmd.Wait() // it was killed
	if total < enough {
		t.Fatalf("child exited after %d commands, before it was killed", total)
	}
	return [2]string{filepath.Join(dir, "1"), filepath.Join(dir, "2")}, acked
}

// patient returns a context with a generous timeout for operations that must succeed.
func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// program is a node of a program with a ledger.
type program struct {
	*engine.Engine
	ledger *ledger
}

func startProgram(t *testing.T, o engine.Options) program {
	t.Helper()
	p := program{ledger: &ledger{}}
	o.Machine = p.ledger
	var err error
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		p.Engine, err = engine.Start(patient(t), o)
		// The address may have just been in use, for example by an outgoing connection.
		if err == nil || !errors.As(err, new(*net.OpError)) || time.Now().After(end) {
			break
		}
	}
	must(t, err)
	t.Cleanup(func() { _ = p.Stop() })
	return p
}

// look returns a copy of the ledger.
func (p program) look(t *testing.T) (l ledger) {
	t.Helper()
	must(t, p.Query(patient(t), func() { l = *p.ledger }))
	if l.Wrong != "" {
		t.Errorf("%s", l.Wrong)
	}
	return l
}

// imagesOf returns the images in a store and the length of its list.
func imagesOf(t *testing.T, dir string) (named storage.Images, length uint64) {
	t.Helper()
	s, err := OpenStopped(dir)
	must(t, err)
	defer s.Close()
	return s.Images(), s.Length()
}

// goesOn starts the first node of a new cluster, proposes more commands, and adds a second
// node, which must reach the same state. It returns the ledger that the first node began with.
func goesOn(t *testing.T, dir, address string) ledger {
	t.Helper()
	first := engine.Options{Dir: dir, Self: address}
	p := startProgram(t, first)
	began := p.look(t)
	for n := range uint32(40) {
		if _, err := p.Propose(patient(t), order(0, began.Last[0]+1+n)); err != nil {
			t.Fatal(err)
		}
	}
	other, err := servers.FreeAddresses(1)
	must(t, err)
	must(t, p.AddMember(patient(t), other[0]))
	second := engine.Options{Dir: t.TempDir(), Self: other[0], Peers: []string{address}, Join: true}
	q := startProgram(t, second)
	for again := range 2 {
		if again > 0 {
			must(t, errors.Join(q.Stop(), p.Stop()))
			p, q = startProgram(t, first), startProgram(t, second)
		}
		a, b := p.look(t), q.look(t)
		if a != b || a.Count != began.Count+40 {
			t.Errorf("one has %d commands, the other %d, want %d", a.Count, b.Count, began.Count+40)
		}
	}
	return began
}

// restoreBackup creates a backup of a directory, and from it the first store of a new cluster.
func restoreBackup(t *testing.T, from, dir, address string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "backup")
	out, err := os.Create(file)
	must(t, err)
	s, err := OpenStopped(from)
	must(t, err)
	_, err = s.Backup(out, time.UnixMilli(1), nil)
	must(t, errors.Join(err, s.Close(), out.Close()))
	source, err := OpenBackup(file)
	must(t, err)
	defer source.Close()
	foundOn(t, source, dir, address)
}

// foundOn creates the first store of a new cluster from a source.
func foundOn(t *testing.T, source Source, dir, address string) {
	t.Helper()
	n := Foundation{Folder: take(t, dir), Address: address, Cluster: newCluster, Name: "second", Source: source, Now: time.UnixMilli(1)}
	p := &Plan{}
	must(t, n.Plan(t.Context(), p, nil))
	must(t, p.Do(t.Context(), func(string, ...any) {}))
	must(t, n.Folder.Close())
}

// The log is damaged after the checkpoint, so votes are missing. The image covers them.
func TestAnImageKeepsWhatADamagedLogHasLost(t *testing.T) {
	t.Parallel()
	dirs, acked := killedCluster(t, 48<<10, 1<<30, 600)
	damage(t, dirs[0])
	named, length := imagesOf(t, dirs[0])
	if named.Newest.Index <= length {
		t.Fatalf("before the loss: %+v, and %d entries", named, length)
	}
	address, err := servers.FreeAddresses(1)
	must(t, err)
	plan, dir := foundAt(t, address[0], true, dirs[0])
	if !strings.Contains(strings.Join(plan.Lost, "\n"), "in the damaged part of its log") {
		t.Errorf("the plan is:\n%s", plan.text())
	}
	began := goesOn(t, dir, address[0])
	if began.Count != named.Newest.Index {
		t.Errorf("%d commands, the image was of %d", began.Count, named.Newest.Index)
	}
	for caller, last := range began.Last {
		if last > acked[caller]+1 {
			t.Errorf("caller %d: %d commands, acknowledged were %d", caller, last, acked[caller])
		}
	}
}
