package engine

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"
)

// These tests use real sockets.

// Start owns Options.Listener, even when it returns an error.
func TestStartClosesTheListenerOnEveryError(t *testing.T) {
	running := often(nodesAt(t, realAddresses(t, 1)))[0]
	running.start()
	overwrite(t, running, 200)
	eventually(t, "there is an image", func() bool { return running.node.Images().Newest.Index > 0 })
	withImages := running.options.Dir
	for _, c := range []struct {
		name   string
		change func(o *Options)
	}{
		{"invalid options", func(o *Options) { o.ReservePercent = 101 }},
		{"no store", func(o *Options) { o.Init = false }},
		{"not a peer", func(o *Options) { o.Peers = []string{"127.0.0.1:1"} }},
		{"join without peers", func(o *Options) { o.Join, o.Init, o.Peers = true, false, nil }},
		{"store in use", func(o *Options) { o.Dir = withImages }},
		{"images without a machine", func(o *Options) { running.stop(); o.Dir, o.Machine = withImages, nil }},
		{"machine that cannot read the image", func(o *Options) { running.stop(); o.Dir, o.Machine = withImages, unreadable{} }},
	} {
		t.Run(c.name, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			must(t, err)
			o := Options{Dir: t.TempDir(), Self: running.options.Self, Peers: running.options.Peers, Init: true, Machine: &registers{}, Listener: l}
			c.change(&o)
			ctx, cancel := context.WithTimeout(patient(t), 10*time.Second)
			defer cancel()
			if e, err := Start(ctx, o); err == nil {
				_ = e.Stop()
				t.Fatal("Start succeeded, want an error")
			}
			wantClosed(t, l)
		})
	}
}

func TestAClosedListenerIsRefused(t *testing.T) {
	n := nodesAt(t, realAddresses(t, 1))[0]
	l, err := net.Listen("tcp", n.options.Self)
	must(t, err)
	l.Close()
	n.options.Listener = l
	if err := n.tryStart(); err == nil || !strings.Contains(err.Error(), "needs a new one") {
		t.Errorf("Start: %v", err)
	}
}

func TestStopClosesTheListener(t *testing.T) {
	n := nodesAt(t, realAddresses(t, 1))[0]
	l, err := net.Listen("tcp", n.options.Self)
	must(t, err)
	n.options.Listener = l
	n.start()
	n.stop()
	wantClosed(t, l)
}

func wantClosed(t *testing.T, l net.Listener) {
	t.Helper()
	if err := l.(*net.TCPListener).SetDeadline(time.Time{}); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the listener was not closed: %v", err)
	}
}
