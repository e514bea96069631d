package listclient_test

import (
	"context"
	"errors"
	"net"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"paxos/engine"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/server"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/server/value"
)

// ofFounding is an engine with a chosen founding id, so that separate engines can stand for members of one cluster.
type ofFounding struct {
	server.Engine
	id protocol.FoundingID
}

func (e ofFounding) Founding() protocol.FoundingID { return e.id }

// serveValues starts a server of a cluster whose list has the given values.
func serveValues(t *testing.T, name string, values ...string) (*aged, *httptest.Server) {
	return serveFounding(t, name, 1, values...)
}

// serveFounding is serveValues for one founding of the cluster.
func serveFounding(t *testing.T, name string, founding protocol.FoundingID, values ...string) (*aged, *httptest.Server) {
	e := &aged{Engine: startEngine(t, func(o *engine.Options) { o.Cluster = name })}
	for _, v := range values {
		_, err := e.Append(t.Context(), [][]byte{[]byte(v)})
		ensure.NoError(t, err)
	}
	s := listclient.StartHTTP(t, server.New(server.Options{Engine: ofFounding{e, founding}}).Handler())
	return e, s
}

func TestAWatchLeavesAServerThatIsCutOff(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		cutOff, first := serveValues(t, "a", "1")
		_, second := serveValues(t, "a", "1", "2")
		c := listclient.Connect(t, listclient.Config{Servers: []string{first.Listener.Addr().String(), second.Listener.Addr().String()}})
		for e, err := range c.Watch(minute(t), 0) {
			ensure.NoError(t, err)
			if e.Index == 1 {
				break
			}
			cutOff.age.Store(int64(time.Hour))
		}
	})
}

func TestNothingContinuesInAnotherCluster(t *testing.T) {
	t.Run("another name", func(t *testing.T) {
		testbed.Test(t, func(t *testing.T) { nothingContinuesIn(t, "b", 1) })
	})
	t.Run("another founding", func(t *testing.T) {
		testbed.Test(t, func(t *testing.T) { nothingContinuesIn(t, "a", 2) })
	})
}

func nothingContinuesIn(t *testing.T, name string, founding protocol.FoundingID) {
	_, old := serveValues(t, "a", "1", "2")
	restored, next := serveFounding(t, name, founding, "1", "12", "13", "14", "15")
	var at atomic.Pointer[httptest.Server]
	at.Store(old)
	dial := listclient.Dialer(t)
	c := listclient.Connect(t, listclient.Config{Servers: []string{"n1"}, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return dial(ctx, network, at.Load().Listener.Addr().String())
	}})
	ctx := minute(t)
	session, err := c.OpenSession(ctx, [16]byte{2})
	ensure.NoError(t, err)
	_, err = c.Append(ctx, value.Int(3))
	ensure.NoError(t, err)

	failures := map[string]error{}
	for e, err := range c.Watch(ctx, 0) {
		if failures["Watch"] = err; err != nil || e.Index > 2 {
			break
		}
		if e.Index == 2 {
			at.Store(next)
			old.CloseClientConnections()
		}
	}
	for _, err := range c.List(ctx, 3) {
		failures["List"] = err
	}
	_, failures["Get"] = c.Get(ctx, 1)
	_, failures["Append"] = c.Append(ctx, value.Int(4))
	_, failures["AppendIn"] = c.AppendIn(ctx, session.ID, 1, []value.Value{value.Int(4)})
	for call, err := range failures {
		if !errors.Is(err, listclient.ErrOtherCluster) {
			t.Errorf("%s returns %v", call, err)
		}
	}
	if length := restored.View().Values(); length != 5 {
		t.Errorf("the other cluster has %d values", length)
	}
	_, err = c.Status(ctx, "")
	ensure.NoError(t, err)
}

func TestAServerOfAnotherClusterDoesNotDisableTheClient(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		_, first := serveValues(t, "a", "1")
		_, stray := serveValues(t, "b")
		_, third := serveValues(t, "a", "1")
		c := listclient.Connect(t, listclient.Config{Servers: []string{first.Listener.Addr().String(), stray.Listener.Addr().String(), third.Listener.Addr().String()}})
		_, err := c.Length(minute(t))
		ensure.NoError(t, err)
		first.Close()
		if _, err := c.Length(minute(t)); !errors.Is(err, listclient.ErrOtherCluster) {
			t.Errorf("the stray server is not reported: %v", err)
		}
		if length, err := c.Length(minute(t)); err != nil || length != 1 {
			t.Errorf("%d, %v", length, err)
		}
	})
}
