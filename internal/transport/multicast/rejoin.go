//go:build unix

package multicast

import (
	"errors"
	"net"
	"time"

	"golang.org/x/net/ipv4"
)

// An interface that is created again, as when an adapter is replugged or a VPN restarts, keeps its name. But
// the memberships have ended with the old one, and the sockets report no error: they only receive nothing.

// followEvery is the interval between two checks of the interface. Tests shorten it.
var followEvery = time.Second

// followInterface keeps the sockets on the interface with their interface's name, until Close.
func (t *Transport) followInterface(ticker *time.Ticker) {
	defer ticker.Stop()
	joined := t.ifi
	intact := true
	for {
		select {
		case <-t.done:
			return
		case <-ticker.C:
		}
		switch index, err := interfaceIndex(t.udp, joined.Name); {
		case err != nil:
			intact = false // it may return with the same index
		case index != joined.Index || !intact:
			next := &net.Interface{Index: index, Name: joined.Name}
			intact = t.rejoin(joined, next) == nil // otherwise the next check tries again
			joined = next
		}
	}
}

// rejoin moves all sockets from one interface to another.
func (t *Transport) rejoin(from, to *net.Interface) error {
	t.closing.Lock()
	defer t.closing.Unlock()
	err := t.sender.Conn.SetMulticastInterface(to)
	for i, fd := range t.sockets {
		group := t.addrs[t.groups[i]]
		err = errors.Join(err, withConn(fd, func(conn *ipv4.PacketConn) error {
			_ = conn.LeaveGroup(from, group) // Linux counts an ended membership towards the socket's limit; other systems have dropped it
			return conn.JoinGroup(to, group)
		}))
	}
	return err
}
