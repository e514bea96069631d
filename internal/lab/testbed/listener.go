package testbed

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"

	"paxos/internal/sys/system"
)

// address implements net.Addr.
type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }

// typed returns a *net.TCPAddr if a is one, because callers may rely on that type.
func (a address) typed() net.Addr {
	if parsed, err := netip.ParseAddrPort(a.String()); err == nil {
		return net.TCPAddrFromAddrPort(parsed)
	}
	return a
}

// failed returns an error as package net does.
func (a address) failed(operation string, err error) error {
	return &net.OpError{Op: operation, Net: a.Network(), Addr: a, Err: err}
}

// listener implements net.Listener. It is open while its network lists it.
type listener struct {
	network *Network
	address address
	backlog []*conn
	expired bool // see SetDeadline
	changed *sync.Cond
}

func (l *listener) Addr() net.Addr { return l.address.typed() }

func (l *listener) isOpen() bool { return l.network.listeners[l.address.String()] == l }

func (l *listener) Accept() (net.Conn, error) {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	for l.isOpen() {
		if l.expired {
			return nil, l.address.failed("accept", os.ErrDeadlineExceeded)
		}
		if len(l.backlog) > 0 {
			c := l.backlog[0]
			l.backlog = l.backlog[1:]
			return c, nil
		}
		l.changed.Wait()
	}
	return nil, l.address.failed("accept", net.ErrClosed)
}

// SetDeadline supports a time that has passed, which interrupts Accept, and zero.
func (l *listener) SetDeadline(at time.Time) error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	switch {
	case !l.isOpen():
		return l.address.failed("set", net.ErrClosed)
	case at.After(time.Now()):
		return errors.ErrUnsupported
	}
	l.expired = !at.IsZero()
	l.changed.Broadcast()
	return nil
}

func (l *listener) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	if !l.isOpen() {
		return l.address.failed("close", net.ErrClosed)
	}
	delete(l.network.listeners, l.address.String())
	for _, c := range l.backlog {
		c.end(net.ErrClosed)
		c.peer.end(syscall.ECONNRESET)
	}
	l.changed.Broadcast()
	return nil
}

// A Unix socket is an empty file. As in the kernel, it is found by its inode, so it survives a rename but not a copy.

// socketListener keeps the file open, so that no other one gets its inode.
type socketListener struct {
	net.Listener
	file *os.File
}

func (l socketListener) Close() error { return errors.Join(l.Listener.Close(), l.file.Close()) }

func socketAddress(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	return fmt.Sprint("socket ", system.Inode(info)), nil
}

// ListenSocket implements platform.Platform.
func (n *Network) ListenSocket(path string) (net.Listener, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return nil, err
	}
	l := socketListener{file: file}
	at, err := socketAddress(path)
	if err == nil {
		l.Listener, err = n.Listen(at)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return l, nil
}

// DialSocket implements platform.Platform.
func (n *Network) DialSocket(ctx context.Context, path string) (net.Conn, error) {
	at, err := socketAddress(path)
	if err != nil {
		return nil, err
	}
	return n.DialContext(ctx, "unix", at)
}
