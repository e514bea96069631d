//go:build !nolinux

package multicast

import (
	"encoding/binary"
	"testing"

	"golang.org/x/net/bpf"
)

func TestEchoFilterDropsOwnPortOfThisHostOnly(t *testing.T) {
	const own, host, multicast = 40000, 0, 2 // PACKET_HOST, PACKET_MULTICAST
	for _, c := range []struct {
		loopback   bool
		port, kind int
		keep       bool
	}{
		{true, own, host, false},
		{true, own + 1, host, true},
		{true, own ^ 0x100, host, true},
		{false, own, packetLoopback, false},
		{false, own, multicast, true},
		{false, own, host, true},
		{false, own + 1, packetLoopback, true},
		{false, own ^ 0x100, packetLoopback, true},
		{false, own + 1, multicast, true},
	} {
		packet := binary.BigEndian.AppendUint16(nil, uint16(c.port))
		packet = append(packet, make([]byte, 6+MaxDatagram)...)
		want := 0
		if c.keep {
			want = len(packet)
		}
		if got := filtered(t, echoFilter(c.loopback, own), c.kind, packet); min(got, len(packet)) != want {
			t.Errorf("lo %v, port %d, packet type %d: %d bytes are kept, want %d", c.loopback, c.port, c.kind, got, want)
		}
	}
}

// filtered runs a filter over a packet from its UDP header on. The virtual machine
// knows no packet types, so it finds a constant instead.
func filtered(t *testing.T, filter []bpf.Instruction, kind int, packet []byte) int {
	t.Helper()
	for i, in := range filter {
		if in == (bpf.LoadExtension{Num: bpf.ExtType}) {
			filter[i] = bpf.LoadConstant{Dst: bpf.RegA, Val: uint32(kind)}
		}
	}
	vm, err := bpf.NewVM(filter)
	must(t, err)
	kept, err := vm.Run(packet)
	must(t, err)
	return kept
}
