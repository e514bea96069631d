package listload

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"
)

// Kind is a kind of value for bulk work. Each value is canonical JSON, and depends only on its
// number. So all systems get the same list, and a copy can be compared with it byte for byte.
type Kind struct {
	What  string
	Value func(number int) []byte
}

// Kinds contains the kinds by name.
var Kinds = map[string]Kind{
	"text":   {What: "base64 text", Value: textValue},
	"events": {What: "JSON events", Value: eventValue},
	"tiny":   {What: "integers", Value: tinyValue},
}

// MeanBytes returns the mean size of a value.
func (k Kind) MeanBytes() int {
	const sample = 1000
	sum := 0
	for number := range sample {
		sum += len(k.Value(number))
	}
	return sum / sample
}

func randomFor(number int) *rand.Rand { return rand.New(rand.NewPCG(1, uint64(number))) }

// textBytes is the size of a text value, with its quotes.
const textBytes = 1000

func textValue(number int) []byte {
	random := randomFor(number)
	raw := make([]byte, 0, textBytes)
	for len(raw) < base64.StdEncoding.DecodedLen(textBytes) {
		raw = binary.LittleEndian.AppendUint64(raw, random.Uint64())
	}
	v := base64.StdEncoding.AppendEncode(nil, raw)[:textBytes]
	v[0] = '"'
	v[textBytes-1] = '"'
	return v
}

var eventTypes = []string{"created", "paid", "shipped", "returned"}

func eventValue(number int) []byte {
	random := randomFor(number)
	at := time.Date(2026, 1, 1, 0, 0, number, 0, time.UTC).Format(time.RFC3339)
	return fmt.Appendf(nil, `{"id":"%016x","time":"%s","type":"order.%s","customer":%d,"items":[{"sku":"A-%04d","cents":%d}],"currency":"EUR"}`,
		random.Uint64(), at, eventTypes[random.IntN(len(eventTypes))], random.IntN(1e6), random.IntN(1e4), random.IntN(1e5))
}

// tinyValue returns a random integer of 8 digits.
func tinyValue(number int) []byte {
	return strconv.AppendInt(nil, 1e7+randomFor(number).Int64N(9e7), 10)
}
