package testbed

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/nettest"

	"paxos/internal/lab/testutil/ensure"
)

var must = ensure.NoError

// connect returns the two ends of a connection between two nodes.
func connect(t *testing.T, n *Network, from, to string) (near, far net.Conn) {
	t.Helper()
	l, err := n.Listen(to)
	must(t, err)
	defer l.Close()
	near, err = n.Dial(t.Context(), from, to)
	must(t, err)
	far, err = l.Accept()
	must(t, err)
	return near, far
}

// send writes a byte at one end, and returns the error of reading it at the other within a second.
func send(from, to net.Conn) error {
	_, _ = from.Write([]byte{1})
	_ = to.SetReadDeadline(time.Now().Add(time.Second))
	_, err := to.Read(make([]byte, 1))
	return err
}

func want(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

func TestAConnectionKeepsTheContractOfPackageNet(t *testing.T) {
	nettest.TestConn(t, func() (near, far net.Conn, stop func(), err error) {
		near, far = connect(t, NewNetwork(0), "a:1", "b:1")
		return near, far, func() { near.Close(); far.Close() }, nil
	})
}

func TestDataTakesTimeAndHasAWindow(t *testing.T) {
	Test(t, func(t *testing.T) {
		near, far := connect(t, NetworkOf(t), "a:1", "b:1")
		began := time.Now()
		if must(t, send(near, far)); time.Since(began) != Delay {
			t.Errorf("a byte took %v", time.Since(began))
		}
		must(t, near.SetWriteDeadline(time.Now().Add(time.Millisecond)))
		_, err := near.Write(make([]byte, 2*windowBytes))
		want(t, "a write beyond the window", err, os.ErrDeadlineExceeded)
		must(t, near.Close())
		if data, err := io.ReadAll(far); err != nil || len(data) != windowBytes {
			t.Errorf("%d bytes have arrived: %v", len(data), err)
		}
		_, err = far.Write([]byte{1})
		want(t, "a write to a closed end", err, syscall.EPIPE)
	})
}

func TestAnAddressHasOneListener(t *testing.T) {
	Test(t, func(t *testing.T) {
		n := NetworkOf(t)
		l, err := n.Listen("127.0.0.1:1")
		must(t, err)
		_, err = n.Listen("localhost:1")
		want(t, "a second listener", err, syscall.EADDRINUSE)
		waiting, err := n.Dial(t.Context(), "a:1", "localhost:1")
		must(t, err)
		must(t, l.Close())
		want(t, "a connection that was not accepted", send(waiting, waiting), syscall.ECONNRESET)
		_, err = n.Dial(t.Context(), "a:1", "localhost:1")
		want(t, "a dial without a listener", err, syscall.ECONNREFUSED)
		_, err = n.Listen("localhost:1")
		must(t, err)
		want(t, "a second Close, which must spare the next listener", l.Close(), net.ErrClosed)
	})
}

func TestACutIsSilentUntilItHasLasted(t *testing.T) {
	Test(t, func(t *testing.T) {
		n := NetworkOf(t)
		near, far := connect(t, n, "a:1", "b:1")
		n.Cut("b:1", "a:1")
		want(t, "over the cut", send(near, far), os.ErrDeadlineExceeded)
		want(t, "over another link", send(connect(t, n, "a:1", "c:1")), nil)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := n.Dial(ctx, "b:1", "a:1")
		want(t, "a dial", err, context.DeadlineExceeded)
		n.Heal()
		time.Sleep(keepAlive)
		want(t, "after a short cut", send(near, far), nil)
		n.Cut("a:1", "b:1")
		time.Sleep(keepAlive)
		want(t, "after a long cut", send(near, far), syscall.ECONNRESET)
	})
}

func TestAPartitionAndAPowerCutBreakConnections(t *testing.T) {
	Test(t, func(t *testing.T) {
		n := NetworkOf(t)
		ab, ba := connect(t, n, "a:1", "b:1")
		ac, ca := connect(t, n, "a:1", "c:1")
		n.Partition("a:1", "b:1")
		want(t, "within a side", send(ab, ba), nil)
		want(t, "between the sides", send(ac, ca), syscall.ECONNRESET)
		newVolume(t).CutPower("a:1", func() {
			want(t, "from a node without power", send(ab, ba), syscall.ECONNRESET)
			_, err := n.Listen("b:1")
			must(t, err)
			_, err = n.Dial(t.Context(), "a:1", "b:1")
			want(t, "its dial", err, syscall.ECONNREFUSED)
		})
		want(t, "after its restart", send(connect(t, n, "b:1", "a:1")), nil)
	})
}

func TestANetworkWithoutDelayRefusesAtOnce(t *testing.T) {
	ensure.NoExpiredTimer(t, func(t *testing.T) {
		if _, err := NewNetwork(0).Dial(t.Context(), "a:1", "b:1"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Error(err)
		}
	})
}
