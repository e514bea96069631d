package value

import (
	"encoding/binary"
	"math/bits"
)

// Constants for eight bytes at a time: the lowest and the highest bit of each byte.
const (
	ones  = 0x0101010101010101
	highs = 0x80 * ones
)

// plain returns the number of bytes at the front of text that a
// canonical string contains unchanged and that need no closer
// look: ASCII without quotes, backslashes and control characters.
func plain(text []byte) int {
	le, rest := binary.LittleEndian, text
	for len(rest) >= 8 {
		if found := special(le.Uint64(rest)); found != 0 {
			return len(text) - len(rest) + bits.TrailingZeros64(found)/8
		}
		if rest = rest[8:]; len(text)-len(rest) == 32 { // longer steps pay only in a long run
			for len(rest) >= 32 && special(le.Uint64(rest))|special(le.Uint64(rest[8:]))|special(le.Uint64(rest[16:]))|special(le.Uint64(rest[24:])) == 0 {
				rest = rest[32:]
			}
		}
	}
	for len(rest) > 0 && isPlain(rest[0]) {
		rest = rest[1:]
	}
	return len(text) - len(rest)
}

func isPlain(b byte) bool { return b >= ' ' && b < 0x80 && b != '"' && b != '\\' }

// special returns 0 if all of eight bytes are plain. Otherwise its lowest bit is in the first byte that is not.
// Subtracting c from each byte sets the high bit of those below c. The borrow may set the high bit of the next byte
// too, but only after a byte below c. Swapping '"' and ' ' lets one subtraction find quotes and the control characters.
func special(x uint64) uint64 {
	swapped, backslash := x^2*ones, x^'\\'*ones // 0 in each byte that is a backslash
	return (x | (swapped - '!'*ones) | (backslash - ones)) & highs
}
