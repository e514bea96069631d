package list

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/klauspost/compress/zstd"

	"paxos/internal/lab/testutil/size"
	"paxos/protocol"
)

// randomChunk returns a block of random payloads of n bytes, which do not compress.
func randomChunk(n int) (raw []byte) {
	rng := rand.New(rand.NewPCG(1, uint64(n)))
	payload := make([]byte, n)
	for range chunkEntries {
		for i := range payload {
			payload[i] = byte(rng.Uint32())
		}
		raw = protocol.AppendPayload(raw, payload)
	}
	return raw
}

// numberChunk returns a block of decimal numbers from 0 to 32767, like those of the harness.
func numberChunk() (raw []byte) {
	rng := rand.New(rand.NewPCG(2, 3))
	for range chunkEntries {
		raw = protocol.AppendPayload(raw, strconv.AppendInt(nil, rng.Int64N(32768), 10))
	}
	return raw
}

// With the race detector, the longest chunk is left out: it takes too long to compress.
func TestChunksComeBackAsTheyWere(t *testing.T) {
	chunks := map[string][]byte{
		"numbers": numberChunk(),
		"random":  randomChunk(64),
		"empty":   make([]byte, chunkEntries), // payloads without bytes
		"alike":   bytes.Repeat(protocol.AppendPayload(nil, make([]byte, 5000)), chunkEntries),
	}
	if !size.Race {
		longest := randomChunk(protocol.MaxPayload)
		if len(longest) != MaxRawChunk {
			t.Errorf("the longest chunk has %d bytes, want %d", len(longest), MaxRawChunk)
		}
		chunks["longest"] = longest
	}
	for name, raw := range chunks {
		comesBack(t, name, raw, EncodeChunk)
		comesBack(t, name+", brief", raw, EncodeBriefChunk)
	}
}

func comesBack(t *testing.T, name string, raw []byte, encode func(dst, raw []byte) []byte) {
	t.Helper()
	encoded := encode([]byte("before"), raw)[len("before"):]
	if !bytes.Equal(encoded, encode(nil, raw)) {
		t.Errorf("%s: the same block was encoded differently", name)
	}
	if most := chunkHeader + len(raw) + sumSize; len(encoded) > most {
		t.Errorf("%s: %d bytes encoded, more than the %d of storing it raw", name, len(encoded), most)
	}
	got, err := DecodeChunk([]byte("before"), encoded)
	if err != nil || string(got[:6]) != "before" || !bytes.Equal(got[6:], raw) {
		t.Errorf("%s: %d bytes (%v), want %d", name, len(got)-6, err, len(raw))
	}
}

func TestABriefChunkStillSavesWhatRepeats(t *testing.T) {
	raw := bytes.Repeat(protocol.AppendPayload(nil, []byte(`{"op":"set","key":"x"}`)), chunkEntries)
	if got := len(EncodeBriefChunk(nil, raw)); got > len(raw)/10 {
		t.Errorf("a repeated command takes %d bytes of %d", got, len(raw))
	}
}

func TestALongBriefChunkIsCompressedOnlyIfItsStartRepeats(t *testing.T) {
	noise := make([]byte, briefProbeSize)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	for _, c := range []struct {
		period int
		codec  byte
	}{{protocol.MaxPayload, codecZstd}, {briefProbeSize, codecRaw}} {
		var raw []byte
		for i := range chunkEntries {
			raw = protocol.AppendPayload(raw, noise[i<<10%c.period:][:1<<10])
		}
		encoded := EncodeBriefChunk([]byte("before"), raw)[len("before"):]
		if got, err := DecodeChunk(nil, encoded); err != nil || !bytes.Equal(got, raw) || encoded[chunkHeader-1] != c.codec {
			t.Errorf("entries that repeat after %d bytes: codec %d, want %d; %d of %d bytes decoded: %v",
				c.period, encoded[chunkHeader-1], c.codec, len(got), len(raw), err)
		}
	}
}

func TestEveryFlippedBitOfAChunkIsFound(t *testing.T) {
	for _, raw := range [][]byte{make([]byte, chunkEntries), randomChunk(1), numberChunk()} {
		encoded := EncodeChunk(nil, raw)
		for i := range len(encoded) * 8 {
			encoded[i/8] ^= 1 << (i % 8)
			if _, err := DecodeChunk(nil, encoded); !errors.Is(err, ErrCorrupt) {
				t.Fatalf("bit %d of %d flipped: error %v, want %v", i, len(encoded)*8, err, ErrCorrupt)
			}
			encoded[i/8] ^= 1 << (i % 8)
		}
	}
}

// With a correct outer checksum, only the original block may be decoded.
// At the small size, every seventh bit is flipped.
func TestFlippedBitsBehindTheChecksum(t *testing.T) {
	raw := numberChunk()
	encoded := EncodeChunk(nil, raw)
	body := encoded[:len(encoded)-sumSize]
	for i := 0; i < len(body)*8; i += size.Stride(7) {
		changed := bytes.Clone(body)
		changed[i/8] ^= 1 << (i % 8)
		got, err := DecodeChunk(nil, withChecksum(changed))
		if err != nil && !errors.Is(err, ErrCorrupt) || err == nil && !bytes.Equal(got, raw) {
			t.Fatalf("bit %d flipped: %d bytes, error %v", i, len(got), err)
		}
	}
}

func TestATruncatedChunkIsFound(t *testing.T) {
	for _, raw := range [][]byte{numberChunk(), randomChunk(1)} {
		encoded := EncodeChunk(nil, raw)
		for n := range encoded {
			for _, cut := range [][]byte{encoded[:n], withChecksum(bytes.Clone(encoded[:n]))} {
				if bytes.Equal(cut, encoded) {
					continue // not truncated: the checksum was restored
				}
				if _, err := DecodeChunk(nil, cut); !errors.Is(err, ErrCorrupt) {
					t.Fatalf("%d of %d bytes: error %v, want %v", n, len(encoded), err, ErrCorrupt)
				}
			}
		}
	}
}

func TestAChunkHoldsExactlyItsEntries(t *testing.T) {
	raw := numberChunk()
	last, _ := protocol.SkipPayloads(raw, chunkEntries-1)
	for name, bad := range map[string][]byte{
		"one entry too few":  raw[:len(raw)-len(last)],
		"one entry too many": protocol.AppendPayload(bytes.Clone(raw), nil),
		"a cut entry":        raw[:len(raw)-1],
		"no entries":         nil,
		"an entry too long":  protocol.AppendPayload(bytes.Clone(raw[:len(raw)-len(last)]), make([]byte, protocol.MaxPayload+1)),
	} {
		if _, err := DecodeChunk(nil, EncodeChunk(nil, bad)); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: error %v, want %v", name, err, ErrCorrupt)
		}
	}
}

// buildChunk returns a chunk with any length and codec, and a correct checksum.
func buildChunk(length int, codec byte, body []byte) []byte {
	b := binary.LittleEndian.AppendUint32(nil, 0)
	b = binary.LittleEndian.AppendUint32(b, uint32(length))
	return withChecksum(append(append(b, codec), body...))
}

func TestADecompressorIsNotMadeToAllocate(t *testing.T) {
	bomb := quick.EncodeAll(make([]byte, 128<<20), nil)
	frames := bytes.Repeat(quick.EncodeAll(make([]byte, 60<<10), nil), 1000)
	for name, lie := range map[string][]byte{
		"a bomb that says it is small": buildChunk(2000, codecZstd, bomb[:1999]),
		"a bomb of the longest length": buildChunk(MaxRawChunk, codecZstd, bomb),
		"a length over the limit":      buildChunk(1<<30, codecZstd, bomb),
		"many frames":                  buildChunk(60<<10, codecZstd, frames),
		"a raw length without bytes":   buildChunk(MaxRawChunk, codecRaw, make([]byte, chunkEntries)),
		"a frame without a size":       buildChunk(4000, codecZstd, unsizedFrame(t)),
		"frames that run on":           buildChunk(60<<10, codecZstd, frames[:len(frames)-3]),
	} {
		if _, err := DecodeChunk(nil, lie); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: error %v, want %v", name, err, ErrCorrupt)
		}
		if got := bytesAllocated(func() { _, _ = DecodeChunk(nil, lie) }); got > 256<<10 {
			t.Errorf("%s: %d bytes allocated", name, got)
		}
	}
}

func unsizedFrame(t *testing.T) []byte {
	var b bytes.Buffer
	w, err := zstd.NewWriter(&b)
	if err == nil {
		_, _ = w.Write(make([]byte, 2000))
		_ = w.Flush()
		_, _ = w.Write(make([]byte, 2000))
		err = w.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestAnUnknownCodecIsFound(t *testing.T) {
	if _, err := DecodeChunk(nil, buildChunk(chunkEntries, 2, make([]byte, chunkEntries))); !errors.Is(err, ErrCorrupt) {
		t.Errorf("error %v, want %v", err, ErrCorrupt)
	}
}
