package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/local/process"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/size"
	"paxos/protocol"
)

var must = ensure.NoError

const patience = time.Minute

// envNode makes the test binary run as a node.
const envNode = "MINIMAL_TEST_NODE"

func TestMain(m *testing.M) {
	if os.Getenv(envNode) != "" {
		main()
	}
	os.Exit(m.Run())
}

// freePort returns a value for -port.
func freePort(t *testing.T) int {
	chosen, err := process.ChoosePorts(1, func(port int) (io.Closer, error) {
		if port%4 != 0 { // only this port is reserved, so the ranges of two tests must not overlap
			return nil, errors.New("not the start of a range")
		}
		for _, p := range peers {
			conn, err := net.ListenUDP("udp", (&node{port: port}).address(p))
			if err != nil {
				return nil, err
			}
			conn.Close()
		}
		return io.NopCloser(nil), nil
	})
	must(t, err)
	return chosen[0]
}

// life is one start of a node.
type life struct {
	*process.Process
	number int // among all starts
	typed  int // lines

	printed []string // the lines that were read from its output
	read    int64    // their bytes
}

// lines returns the complete lines that the process has printed.
func (l *life) lines() []string {
	file, err := os.Open(l.Output)
	if err != nil {
		return l.printed
	}
	defer file.Close()
	added, _ := io.ReadAll(io.NewSectionReader(file, l.read, math.MaxInt64)) // the tests poll megabytes
	for line := range strings.Lines(string(added)) {
		if text, complete := strings.CutSuffix(line, "\n"); complete {
			l.printed = append(l.printed, text)
			l.read += int64(len(line))
		}
	}
	return l.printed
}

// line returns the nth line of a life. Some are long, so that the logs would soon exceed their limit.
func line(life, n int) string {
	if n%100 == 99 {
		return fmt.Sprintf("%d %d %s", life, n, strings.Repeat("x", maxLine-20))
	}
	return fmt.Sprintf("%d %d", life, n)
}

type nodes struct {
	t       *testing.T
	set     *process.Set
	dir     string
	port    int
	lives   []*life
	running [3]*life
}

func newNodes(t *testing.T) *nodes {
	t.Setenv(envNode, "1")
	c := &nodes{t: t, set: process.NewSet(), dir: t.TempDir(), port: freePort(t)}
	t.Cleanup(c.set.Close)
	return c
}

func (c *nodes) start(indexes ...int) {
	for _, i := range indexes {
		l := &life{number: len(c.lives)}
		name := filepath.Join(c.dir, strconv.Itoa(l.number))
		p, err := c.set.Start(process.Spec{
			Name: fmt.Sprint("node ", i+1), Input: true, Output: name + ".out", Log: name + ".log",
			Args: []string{"-id", strconv.Itoa(i + 1), "-port", strconv.Itoa(c.port), "-dir", c.dir},
		})
		must(c.t, err)
		l.Process, c.running[i] = p, l
		c.lives = append(c.lives, l)
	}
}

func (c *nodes) kill(indexes ...int) {
	var victims []*process.Process
	for _, i := range indexes {
		victims = append(victims, c.running[i].Process)
		c.running[i] = nil
	}
	process.KillTogether(victims...)()
}

// send types lines into a node. It waits if they do not fit its queue and its pipe.
func (c *nodes) send(l *life, count int) {
	var text bytes.Buffer
	for range count {
		fmt.Fprintln(&text, line(l.number, l.typed))
		l.typed++
	}
	defer time.AfterFunc(patience, l.Kill).Stop() // a stalled node would block the write for ever
	if _, err := l.Stdin.Write(text.Bytes()); err != nil {
		c.t.Fatal(err, l.LogTail())
	}
}

func (c *nodes) wait(what string, holds func() bool) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	must(c.t, c.set.Wait(ctx, what, func() (bool, error) { return holds(), nil }))
}

// decide types lines into each running node, and waits until all of these nodes have printed all of them.
func (c *nodes) decide(count int) {
	c.t.Helper()
	running := slices.DeleteFunc(slices.Clone(c.running[:]), func(l *life) bool { return l == nil })
	for _, l := range running {
		c.send(l, count)
	}
	for _, reader := range running {
		for _, l := range running {
			c.wait(fmt.Sprintf("%s to print the lines of %s", reader, l), func() bool {
				return slices.Contains(reader.lines(), line(l.number, l.typed-1))
			})
		}
	}
}

// check compares what all lives have printed with one list, and that list with what was typed.
func (c *nodes) check() (list []string) {
	c.t.Helper()
	for _, l := range c.lives {
		lines := l.lines()
		for i := range min(len(lines), len(list)) {
			if lines[i] != list[i] {
				c.t.Fatalf("line %d: life %d has printed %.20q, an earlier one %.20q", i, l.number, lines[i], list[i])
			}
		}
		if len(lines) > len(list) {
			list = lines
		}
	}
	next := map[int]int{}
	for i, got := range list {
		first, _, _ := strings.Cut(got, " ")
		life, _ := strconv.Atoi(first)
		if want := line(life, next[life]); got != want {
			c.t.Fatalf("line %d is %.20q, want %.20q", i, got, want)
		}
		next[life]++
	}
	return list
}

func TestNodesThatAreKilledAtRandomPrintOneList(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	c := newNodes(t)
	c.start(0, 1, 2)
	for round := range size.Pick(15, 45) {
		c.decide(300)
		for range random.IntN(60) { // one instance each, so that checkpoints are written, and some are in flight at the kill
			c.send(c.running[random.IntN(3)], 1+random.IntN(5))
			time.Sleep(time.Duration(random.IntN(2000)) * time.Microsecond)
		}
		victims := random.Perm(3)[:1+round%3]
		c.kill(victims...)
		if len(victims) == 1 {
			c.decide(300)
		}
		c.start(victims...)
	}
	c.decide(1)
	c.check()
}

func TestANodeCatchesUpFromACheckpointWhileTheLogsStayBounded(t *testing.T) {
	const logLimit = 3 << 20
	for name, returns := range map[string]func(*nodes){
		"to a leader":    func(c *nodes) { c.start(2) },
		"to an election": func(c *nodes) { c.kill(0, 1); c.start(2, 0) }, // the only other node has erased its votes
	} {
		t.Run(name, func(t *testing.T) {
			c := newNodes(t)
			c.start(0, 1, 2)
			c.decide(protocol.ChunkEntries / 2)
			c.kill(2)
			for len(strings.Join(c.running[0].lines(), "")) < 2*logLimit {
				c.decide(2000)
			}
			for _, name := range []string{"node-1", "node-2"} {
				if size, err := process.DiskBytes(filepath.Join(c.dir, name, "log")); err != nil || size > logLimit {
					t.Fatalf("%s has a log of %d bytes, %v", name, size, err)
				}
			}
			returns(c)
			c.decide(1)
			if log := c.running[2].LogTail(); !strings.Contains(log, "caught up from a peer's checkpoint") {
				t.Errorf("the node has not fetched a checkpoint: %s", log)
			}
			c.kill(2)
			c.start(2)
			c.decide(1)
			c.check()
		})
	}
}

func TestALineThatIsTooLongEndsTheInputButNotTheNode(t *testing.T) {
	c := newNodes(t)
	c.start(0, 1)
	longest := strings.Repeat("y", maxLine-1)
	_, err := fmt.Fprintf(c.running[0].Stdin, "\n%s\n%sz\nlater\n", longest, longest)
	must(t, err)
	c.wait("the error", func() bool { return strings.Contains(c.running[0].LogTail(), "stopped reading") })
	c.wait("two lines", func() bool { return len(c.running[1].lines()) == 2 })
	c.send(c.running[1], 1)
	c.wait("three lines", func() bool { return len(c.running[0].lines()) == 3 })
	if got, want := c.running[0].lines(), []string{"", longest, line(1, 0)}; !slices.Equal(got, want) {
		t.Errorf("printed %.20q", got)
	}
}
