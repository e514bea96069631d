package kv

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
	"math/rand/v2"
	"path/filepath"
	"testing"
)

// FuzzBoltFile damages a database file at any position, or truncates it. The file must open
// and be readable, or be reported as corrupt, without a panic, a hang or another error.
func FuzzBoltFile(f *testing.F) {
	path := filepath.Join(f.TempDir(), "db")
	db := open(f, OpenBolt, path)
	fill(f, db, rand.New(rand.NewPCG(1, 2)), 0, 40)
	must(f, db.Close())
	image := used(f, path)
	f.Add(uint32(0), []byte{}, uint32(0), false)
	f.Add(uint32(8), []byte{1, 2, 3, 4}, uint32(0), false)                           // a meta page's type
	f.Add(uint32(boltPageBytes+boltHeader), []byte{0xff}, uint32(0), false)          // the other meta page's magic
	f.Add(uint32(3*boltPageBytes+boltHeader), []byte{0xff, 0xff}, uint32(0), false)  // an element table
	f.Add(uint32(2*boltPageBytes+8), []byte{0x10, 0, 0xff, 0xff}, uint32(0), false)  // the free list's length
	f.Add(uint32(0), []byte{}, uint32(boltPageBytes+1), false)                       // truncated
	f.Add(uint32(4*boltPageBytes), make([]byte, boltPageBytes), uint32(9000), false) // both
	f.Add(uint32(boltHeader+16), []byte{1, 2}, uint32(0), true)                      // the root in both meta pages
	f.Add(uint32(boltPageBytes+boltHeader+40), []byte{0, 0, 0xff}, uint32(0), true)
	f.Add(uint32(boltHeader+9), []byte{0x30, 2}, uint32(0), true) // the size of a page
	f.Fuzz(func(t *testing.T, at uint32, damage []byte, cut uint32, resealed bool) {
		damaged := append([]byte(nil), image[:len(image)-int(cut)%len(image)]...)
		for i, b := range damage {
			damaged[(int(at)+i)%len(damaged)] ^= b
		}
		if resealed {
			reseal(damaged)
		}
		path := filepath.Join(t.TempDir(), "db")
		plant(t, path, damaged)
		if _, err := readAll(t, path); err != nil && !errors.Is(err, ErrCorrupt) {
			t.Error(err)
		}
	})
}

// reseal writes correct checksums to the meta pages, so that the damage is read.
func reseal(image []byte) {
	for _, page := range []int{0, boltPageBytes} {
		if meta := image[min(page+boltHeader, len(image)):]; len(meta) >= 64 {
			sum := fnv.New64a()
			sum.Write(meta[:56])
			binary.NativeEndian.PutUint64(meta[56:], sum.Sum64())
		}
	}
}
