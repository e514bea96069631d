//go:build !nolinux

package multicast

import (
	"fmt"
	"net"
	"unsafe"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// A sender that has joined a group receives its own datagrams. Waking up for each, copying and
// discarding it is a large part of a busy sender's work, so a filter in the kernel drops them.
//
// A datagram is our own if it comes from our port and never left this host, because no other
// socket here sends from that port. The source address cannot be used: on lo it is any address of
// this host or 0.0.0.0, and addresses may change at run time.

const (
	sourcePort     = 0       // offset for a UDP socket's filter, which starts at the UDP header
	packetLoopback = 5       // PACKET_LOOPBACK: multicast of this host, looped back
	wholeDatagram  = 1 << 18 // number of bytes to keep: all
)

// dropEcho attaches a filter to fd that drops datagrams sent from port on this
// host through the interface.
func (*batch) dropEcho(fd int, ifi *net.Interface, port int) error {
	program, err := bpf.Assemble(echoFilter(ifi.Flags&net.FlagLoopback != 0, port))
	if err != nil {
		return fmt.Errorf("multicast: assembling the filter for own datagrams: %w", err)
	}
	code := make([]unix.SockFilter, len(program))
	for i, in := range program {
		code[i] = unix.SockFilter{Code: in.Op, Jt: in.Jt, Jf: in.Jf, K: in.K}
	}
	filter := &unix.SockFprog{Len: uint16(len(code)), Filter: &code[0]}
	if err := unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, filter); err != nil {
		return fmt.Errorf("multicast: attaching the filter for own datagrams: %w", err)
	}
	return nil
}

// echoFilter returns a filter that drops datagrams sent from port on this host. On lo these are
// all datagrams from that port. On other interfaces another host may use the same port; the
// packet type, which lo does not set, distinguishes its datagrams.
func echoFilter(loopback bool, port int) []bpf.Instruction {
	load := bpf.LoadAbsolute{Off: sourcePort, Size: 2}
	drop, keep := bpf.RetConstant{Val: 0}, bpf.RetConstant{Val: wholeDatagram}
	if loopback {
		return []bpf.Instruction{
			load,
			bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: uint32(port), SkipTrue: 1}, // to keep
			drop,
			keep,
		}
	}
	return []bpf.Instruction{
		load,
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: uint32(port), SkipTrue: 3}, // to keep
		bpf.LoadExtension{Num: bpf.ExtType},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: packetLoopback, SkipTrue: 1}, // to keep
		drop,
		keep,
	}
}

// dropped returns the number of datagrams that the kernel dropped at the socket, because of the
// filter or, most likely, a full receive buffer, and whether the kernel reports this.
func dropped(fd int) (uint32, bool) {
	const drops = 8 // index of SK_MEMINFO_DROPS in the array of SO_MEMINFO
	var info [drops + 1]uint32
	length := uint32(unsafe.Sizeof(info))
	_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_MEMINFO,
		uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&length)), 0)
	return info[drops], errno == 0 && length == uint32(unsafe.Sizeof(info))
}
