package multicast

import "math/bits"

// The kernel charges a receive buffer not for the length of a datagram but for the memory
// that holds it (skb->truesize): the descriptor, and a block for headers, payload and
// metadata. The size of a block is a power of two up to 16 KiB; larger datagrams use pages.
// So a datagram one byte too long for a block costs twice as much: a default buffer of
// 212,992 bytes holds 12 datagrams of 8,192 bytes, but 25 of 7,680. Measured on lo with
// kernel 6.18, as granted bytes / number of datagrams:
//
//	payload   100   600  1,472  3,584  7,680  8,192  15,872  32,256
//	charge    832 1,280  2,304  4,352  8,448 16,640  16,640  33,097
const (
	descriptorCharge = 256      // struct sk_buff
	blockOverhead    = 64 + 320 // headers and their alignment, struct skb_shared_info
	smallBlock       = 576      // the smallest block for a datagram
	largestBlock     = 16 << 10 // larger payloads are stored in pages
	pagedOverhead    = 1024     // overhead of a datagram in pages
	headroom         = 512      // unused bytes of a block, in case headers get longer
	headerBytes      = 20 + 8   // IPv4 and UDP
	fewestInBuffer   = 24       // minimum number of MaxDatagram datagrams in a receive buffer
)

// Charge returns the number of bytes that a datagram takes in a receive buffer, for a payload of
// 0 to 65,507 bytes. The result is at least what was measured on loopback. With drivers of
// network cards it may be up to twice as much.
func Charge(payload int) int {
	block := payload + blockOverhead
	switch {
	case block <= smallBlock:
		return descriptorCharge + smallBlock
	case block <= largestBlock:
		return descriptorCharge + 1<<bits.Len(uint(block-1))
	}
	return payload + pagedOverhead
}

// Sizes returns the maximum payload size and the window, both in bytes, for a UDP socket on an
// interface with the given MTU and with a receive buffer of that size, as granted by the kernel.
func Sizes(mtu, receiveBuffer int) (datagram, window int) {
	datagram = datagramBytes(mtu, receiveBuffer)
	return datagram, windowBytes(datagram, receiveBuffer)
}

// datagramBytes returns the maximum payload size. It fits the MTU, to avoid
// fragmentation, and allows fewestInBuffer datagrams in the receive buffer, so that a
// slow reader does not lose everything.
func datagramBytes(mtu, receiveBuffer int) int {
	size := MaxDatagram
	for size > minDatagram && Charge(size)*fewestInBuffer > receiveBuffer {
		size = (size+headroom)/2 - headroom // next smaller block
	}
	return max(minDatagram, min(size, mtu-headerBytes))
}

// windowBytes returns the payload, in datagrams of the given size, that fits into half of
// the receive buffer. The other half is a margin for other senders to the same group, and
// because the kernel frees the memory of datagrams already read only when it exceeds a
// quarter of the buffer or the queue is empty.
func windowBytes(datagram, receiveBuffer int) int {
	return max(1, receiveBuffer/2/Charge(datagram)) * datagram
}
