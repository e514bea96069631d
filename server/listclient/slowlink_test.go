package listclient_test

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/server/listclient"
	"paxos/server/value"
)

// slowLink has 64 kbit/s, which all its connections share.
type slowLink struct {
	turn       chan struct{}
	crossed    atomic.Int64 // bytes, in both directions
	dials      atomic.Int64
	breakAfter atomic.Int64 // when crossed passes it, one write fails; 0: none does
}

const (
	packetBytes = 1000
	byteTime    = time.Second / 8000
)

func (l *slowLink) carry(n int) {
	l.turn <- struct{}{}
	time.Sleep(time.Duration(n) * byteTime)
	<-l.turn
	l.crossed.Add(int64(n))
}

type slowConn struct {
	net.Conn
	link *slowLink
}

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), packetBytes)])
	c.link.carry(n)
	return n, err
}

func (c slowConn) Write(p []byte) (written int, err error) {
	for packet := range slices.Chunk(p, packetBytes) {
		c.link.carry(len(packet))
		if at := c.link.breakAfter.Load(); at > 0 && c.link.crossed.Load() > at {
			c.link.breakAfter.Store(0)
			c.Close()
		}
		n, err := c.Conn.Write(packet)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

// overSlowLink returns a client whose GiveUp is shorter than the transfer of slowLoad.
func overSlowLink(t *testing.T, change func(*listclient.Config)) (*listclient.Client, *slowLink) {
	link := &slowLink{turn: make(chan struct{}, 1)}
	return serve(t, startEngine(t), 1, func(cfg *listclient.Config) {
		dial := cfg.Dial
		cfg.GiveUp = 10 * time.Second
		cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			link.dials.Add(1)
			conn, err := dial(ctx, network, address)
			return slowConn{conn, link}, err
		}
	}, change), link
}

const slowLoadBytes = 300_000

var slowLoad = slices.Repeat([]value.Value{value.String(strings.Repeat("x", 1000))}, slowLoadBytes/1000)

func TestASlowLinkCarriesEachValueOnce(t *testing.T) {
	for name, change := range map[string]func(*listclient.Config){
		"defaults":    func(*listclient.Config) {},
		"a pipeline":  func(cfg *listclient.Config) { cfg.Pipeline = 16 },
		"a transport": func(cfg *listclient.Config) { cfg.Transport = &http.Transport{DialContext: cfg.Dial} },
	} {
		testbed.Test(t, func(t *testing.T) {
			c, link := overSlowLink(t, change)
			check := func(what string, err error) {
				if n := link.crossed.Swap(0); err != nil || n > slowLoadBytes*5/4 || link.dials.Load() > 2 {
					t.Errorf("%s, %s: %d bytes, %d connections: %v", name, what, n, link.dials.Load(), err)
				}
			}
			_, err := c.AppendAll(minute(t), slowLoad)
			check("append", err)
			for _, err = range c.List(minute(t), 0) {
			}
			check("list", err)
			_, err = c.AppendAtomic(minute(t), slowLoad...)
			check("atomic", err)
		})
	}
}

func TestAnUploadThatBreaksAfterGiveUpIsRepeated(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		c, link := overSlowLink(t, func(*listclient.Config) {})
		link.breakAfter.Store(slowLoadBytes / 2)
		if _, err := c.AppendAtomic(minute(t), slowLoad...); err != nil || link.dials.Load() != 2 {
			t.Errorf("%d connections: %v", link.dials.Load(), err)
		}
	})
}
