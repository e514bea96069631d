//go:build !nolinux

package multicast

import (
	"encoding/binary"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// message is the kernel's struct mmsghdr.
type message struct {
	header unix.Msghdr
	length uint32
}

// batch holds the buffers for recvmmsg. Each buffer has one byte more than
// MaxDatagram, to detect larger datagrams. The kernel writes only what arrives, so
// usually little of the 2 MiB is resident.
type batch struct {
	messages [batchDatagrams]message
	vectors  [batchDatagrams]unix.Iovec
	sources  [batchDatagrams][unix.SizeofSockaddrInet4]byte
	slots    [batchDatagrams][MaxDatagram + 1]byte
}

func newBatch() *batch {
	b := new(batch)
	for i := range b.messages {
		b.vectors[i].Base = &b.slots[i][0]
		b.vectors[i].SetLen(len(b.slots[i]))
		b.messages[i].header.Iov = &b.vectors[i]
		b.messages[i].header.SetIovlen(1)
		b.messages[i].header.Name, b.messages[i].header.Namelen = &b.sources[i][0], unix.SizeofSockaddrInet4
	}
	return b
}

// read reads up to a batch of datagrams from the socket without waiting. It
// returns EAGAIN if there are none.
func (b *batch) read(fd int) (int, error) {
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVMMSG, uintptr(fd), uintptr(unsafe.Pointer(&b.messages[0])),
		batchDatagrams, unix.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

// payload returns datagram i of the last read, and reports whether it is complete.
func (b *batch) payload(i int) ([]byte, bool) {
	m := &b.messages[i]
	n := int(m.length)
	return b.slots[i][:min(n, MaxDatagram)], n <= MaxDatagram && m.header.Flags&unix.MSG_TRUNC == 0
}

// source returns the sender's address of datagram i of the last read.
func (b *batch) source(i int) netip.AddrPort {
	s := &b.sources[i] // a struct sockaddr_in: family, port, address
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte(s[4:])), binary.BigEndian.Uint16(s[2:]))
}
