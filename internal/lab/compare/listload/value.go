package listload

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"iter"
	"math/rand/v2"
)

// A value is a JSON object with a text of hexadecimal digits. The first 16 are the value's
// number. The others are random, so a value compresses to about half, as real text does.
const (
	valuePrefix  = `{"text":"`
	valueSuffix  = `"}`
	numberDigits = 16
)

// newValue returns a value of size bytes, which must be enough for its number.
func newValue(number uint64, size int) []byte {
	v := append(make([]byte, 0, size+numberDigits), valuePrefix...)
	var word [8]byte
	for next := number; len(v) < size; next = rand.Uint64() {
		binary.BigEndian.PutUint64(word[:], next)
		v = hex.AppendEncode(v, word[:])
	}
	return append(v[:size-len(valueSuffix)], valueSuffix...)
}

// numberOf returns the number of a value, or an error if the value does not have size bytes.
func numberOf(value []byte, size int) (uint64, error) {
	if len(value) != size {
		return 0, fmt.Errorf("value of %d bytes: want %d", len(value), size)
	}
	var word [8]byte
	if _, err := hex.Decode(word[:], value[len(valuePrefix):][:numberDigits]); err != nil {
		return 0, fmt.Errorf("read the number of a value: %w", err)
	}
	return binary.BigEndian.Uint64(word[:]), nil
}

// ValuesIn returns this package's values in a JSON text. It costs far less than to parse the text.
func ValuesIn(text []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest := text; ; {
			start := bytes.Index(rest, []byte(valuePrefix))
			if start < 0 {
				return
			}
			rest = rest[start:]
			size := bytes.IndexByte(rest, '}') + 1
			if size == 0 || !yield(rest[:size]) {
				return
			}
			rest = rest[size:]
		}
	}
}
