package engine

import (
	"bytes"
	"context"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/base/stats"

	"github.com/hashicorp/go-hclog"
)

// slowLink carries 8 MiB a second for all its connections together. It loses nothing.
type slowLink struct {
	busy    chan struct{} // holds a value during a write; a mutex would stop simulated time
	carried atomic.Int64
	slower  atomic.Int64 // adds so many times the usual delay
}

type slowConn struct {
	net.Conn
	link *slowLink
}

func (c slowConn) Write(b []byte) (written int, err error) {
	for part := range slices.Chunk(b, 32<<10) {
		c.link.busy <- struct{}{}
		time.Sleep(time.Duration(1+c.link.slower.Load()) * time.Duration(len(part)) * time.Second / (8 << 20))
		<-c.link.busy
		c.link.carried.Add(int64(len(part)))
		n, err := c.Conn.Write(part)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

// await runs work, and fails as soon as the link has carried more than four times the bytes that it needs.
func (l *slowLink) await(t *testing.T, needed int64, work func(context.Context) error) {
	t.Helper()
	before := l.carried.Load()
	done := make(chan error, 1)
	go func() { done <- work(patient(t)) }()
	for ended := false; !ended; {
		select {
		case err := <-done:
			must(t, err)
			ended = true
		case <-time.After(10 * time.Millisecond):
		}
		if carried := l.carried.Load() - before; carried > 4*needed || ended && carried < needed/4 {
			t.Fatalf("%d MiB were sent for %d MiB of data", carried>>20, needed>>20)
		}
	}
}

// withSlowThird starts three nodes, of which the third follows and has a slow link in each direction.
func withSlowThird(t *testing.T, start func(*testNode)) (nodes []*testNode, down, up *slowLink) {
	nodes = newNodes(t, 3)
	down = &slowLink{busy: make(chan struct{}, 1)}
	up = &slowLink{busy: make(chan struct{}, 1)}
	addresses := nodes[0].options.Peers
	for i, n := range nodes {
		n.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := n.dial(ctx, address)
			switch {
			case err == nil && i == 2:
				return slowConn{conn, up}, nil
			case err == nil && address == addresses[2]:
				return slowConn{conn, down}, nil
			}
			return conn, err
		}
		if start(n); i > 0 {
			must(t, n.Read(patient(t))) // the first two elect a leader
		}
	}
	return nodes, down, up
}

func startLonger(n *testNode) { longer([]*testNode{n})[0].start() }

func TestANodeCatchesUpFromTheLogOverASlowLink(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, down, _ := withSlowThird(t, startLonger)
		nodes[2].stop()
		propose(t, nodes[0], string(longCommand(1, MaxLargeCommand)))
		nodes[2].start()
		down.await(t, MaxLargeCommand, nodes[2].Read)
	})
}

func TestANodeProposesOverASlowLink(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, _, up := withSlowThird(t, startLonger)
		up.await(t, MaxLargeCommand, func(ctx context.Context) error {
			_, err := nodes[2].Propose(ctx, longCommand(1, MaxLargeCommand))
			return err
		})
	})
}

func TestANodeAppendsInASessionOverASlowLink(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, _, up := withSlowThird(t, func(n *testNode) { must(t, n.startWithOptions()) })
		list, batch := nodes[2].List(), slices.Repeat([][]byte{longCommand(1, 1<<10)}, 1<<10)
		session, err := list.OpenSession(patient(t), Nonce{1})
		must(t, err)
		up.await(t, 8<<20, func(ctx context.Context) (err error) {
			for i := 0; i < 8 && err == nil; i++ {
				_, err = list.AppendIn(ctx, session, Seq(1+i*len(batch)), batch)
			}
			return err
		})
	})
}

func TestARebuiltNodeReportsItsProgressAndDoesNotDialItself(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, down, _ := withSlowThird(t, func(n *testNode) {
			n.options.AutoRebuild = true
			startLonger(n)
		})
		n := nodes[2]
		n.awaitFounding()
		n.stop()
		must(t, os.RemoveAll(n.options.Dir))
		propose(t, nodes[0], string(longCommand(1, MaxLargeCommand)))
		down.slower.Store(7)
		var log bytes.Buffer
		n.options.Log = hclog.New(&hclog.LoggerOptions{Output: &log})
		n.start()

		reach := func(percent int) (c *stats.Progress) {
			eventually(t, "it gets on", func() bool {
				c = n.Status().CatchUp
				return c != nil && c.Percent >= percent
			})
			return c
		}
		// The last instances are the empty ones of the change of the members, so the estimate is checked before them.
		early := reach(10)
		began := time.Now()
		expected := early.Left * time.Duration(reach(30).Percent-early.Percent) / time.Duration(100-early.Percent)
		if took := time.Since(began); (took - expected).Abs() > 2*time.Second {
			t.Errorf("%v, so 30 %% should take %v more, but took %v", early, expected, took)
		}
		eventually(t, "it has caught up", func() bool { return n.Status().CatchUp == nil })
		n.stop()
		if text := log.String(); !strings.Contains(text, "catching up: percent=") || strings.Contains(text, "peer=3") {
			t.Errorf("the log:\n%s", text)
		}
	})
}
