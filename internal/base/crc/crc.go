package crc

import "hash/crc32"

// Table is the table of CRC-32C.
var Table = crc32.MakeTable(crc32.Castagnoli)

// Of returns the checksum of data.
func Of(data []byte) uint32 { return Extend(0, data) }

// pieceBytes is how much hash/crc32 gets at a time. It reads longer data as three streams that are
// too far apart for the processor's prefetcher, and then takes three times as long for data that is
// not in a cache. On amd64, a multiple of 504 bytes leaves no remainder.
const pieceBytes = 7 * 504

// Extend returns the checksum of the data whose checksum is sum, followed by more.
func Extend(sum uint32, more []byte) uint32 {
	for ; len(more) > pieceBytes; more = more[pieceBytes:] {
		sum = crc32.Update(sum, Table, more[:pieceBytes])
	}
	return crc32.Update(sum, Table, more)
}

// Join returns the checksum of two consecutive parts. b is that of the second
// part, which has n bytes. Conversely, if b is that of both, it returns that of the second.
func Join(a, b uint32, n int) uint32 {
	// Checksums are remainders of polynomials, whose addition is XOR. The first
	// part is n bytes further up than alone: its remainder is multiplied by x^8n.
	for i := 3; n > 0; i, n = i+1, n>>1 {
		if n&1 != 0 {
			a = multiply(a, powers[i])
		}
	}
	return a ^ b
}

// powers holds x^(2^i) at index i, for lengths of up to 2 GiB.
var powers = func() (p [34]uint32) {
	p[0] = one >> 1
	for i := range p[1:] {
		p[i+1] = multiply(p[i], p[i])
	}
	return p
}()

// one is the polynomial 1: the highest power of x is in the lowest bit.
const one = 1 << 31

// multiply returns the product of two polynomials modulo that of CRC-32C.
func multiply(a, b uint32) (product uint32) {
	for ; a != 0; a <<= 1 {
		if a&one != 0 {
			product ^= b
		}
		b = b>>1 ^ crc32.Castagnoli*(b&1)
	}
	return product
}
