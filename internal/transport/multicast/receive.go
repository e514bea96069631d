//go:build unix

package multicast

import (
	"fmt"
	"net"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"paxos/internal/transport"
)

func (t *Transport) openReceive(o Options) error {
	if err := t.waker.Open(); err != nil {
		return fmt.Errorf("multicast: %w", err)
	}
	t.read, t.polled = newBatch(), []unix.PollFd{t.waker.Poll()}
	for _, g := range t.groups {
		fd, err := receiveSocket(t.ifi, o.Groups[g], o.ReceiveBuffer)
		if err != nil {
			return err
		}
		t.sockets = append(t.sockets, fd)
		if err := t.read.dropEcho(fd, t.ifi, t.udp.LocalAddr().(*net.UDPAddr).Port); err != nil {
			return err
		}
		t.polled = append(t.polled, unix.PollFd{Fd: int32(fd), Events: unix.POLLIN})
	}
	return nil
}

// Receive implements transport.Transport. It reads up to 32 datagrams per group at a time, so
// that a busy group does not starve the others.
//
// It may block its thread, which delays goroutines that were just made runnable on it; see
// "Receiving" in the package documentation.
func (t *Transport) Receive(into []transport.Datagram) ([]transport.Datagram, error) {
	t.receiving.Lock()
	defer t.receiving.Unlock()
	before := len(into)
	for i := range t.polled { // read before polling: under load there is always data
		t.polled[i].Revents = unix.POLLIN
	}
	for woken := false; !t.closed.Load(); {
		var err error
		into, err = t.drain(into)
		if err != nil {
			return into, err
		}
		if woken || len(into) > before {
			t.waker.Handled()
			return into, nil
		}
		if woken, err = t.waker.Wait(t.polled); err != nil {
			return into, fmt.Errorf("multicast: waiting for datagrams: %w", err)
		}
	}
	return into, transport.ErrClosed
}

// drain reads a batch from each socket that is or may be readable.
func (t *Transport) drain(into []transport.Datagram) ([]transport.Datagram, error) {
	for i, group := range t.groups {
		if t.polled[i+1].Revents == 0 {
			continue
		}
		n, err := t.read.read(t.sockets[i])
		switch err {
		case nil, unix.EAGAIN, unix.EINTR:
		case unix.EBADF, unix.ENOTSOCK, unix.EFAULT, unix.EINVAL: // reading again cannot succeed
			return into, fmt.Errorf("multicast: receiving from group %s: %w", group, err)
		default:
			t.counters.ReceiveError()
		}
		before := len(into)
		var oversized int
		into, oversized = t.read.appendCopies(into, group, n)
		if t.Loopback() {
			fromLocalhost(into[before:])
		}
		t.counters.ReceivedAll(into[before:])
		t.counters.Oversized(oversized)
	}
	return into, nil
}

// fromLocalhost sets the source address of datagrams that were received on the loopback
// interface. The kernel reports any address of this host there, or 0.0.0.0.
func fromLocalhost(datagrams []transport.Datagram) {
	for i := range datagrams {
		d := &datagrams[i]
		d.From = netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), d.From.Port())
	}
}

// WakeAt implements transport.Transport. It sets the timeout of poll, so no
// other thread has to wake up.
func (t *Transport) WakeAt(at time.Time) { t.waker.WakeAt(at) }

// Wake implements transport.Transport. It makes a system call only while Receive waits.
func (t *Transport) Wake() { t.waker.Wake() }
