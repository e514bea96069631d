package catchup

import (
	"bytes"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"paxos/internal/base/ahead"
	"paxos/internal/core/section"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/storage/kv"
	"paxos/vfs"
)

func emptyStore(t *testing.T) *storage.Store {
	store, _, err := storage.Open(storage.Options{
		Dir: "/d", Init: true, FS: vfs.NewMem(1), OpenDB: kv.NewMemory().Open, SegmentBytes: 4096,
		Want: storage.Identity{Cluster: 1, Role: protocol.RoleServer, ID: 1},
	})
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func TestABatchIsCompressedBeforePutAndWrittenOnlyIfItIsIntact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var compressed atomic.Int32
		r := Receiver{Store: emptyStore(t), Pool: new(ahead.Pool)}
		encode := func(dst, raw []byte) []byte {
			compressed.Add(1)
			return list.EncodeChunk(dst, raw)
		}
		r.Store.DB.SetIndexing(true)
		raw := bytes.Repeat(protocol.AppendPayload(nil, make([]byte, 100)), protocol.ChunkEntries)
		closed := list.Closed{Entries: []protocol.Extract{{Count: protocol.ChunkEntries, Block: raw}}}
		before, after := closed.Frame()
		fetched := func() []storage.Chunk {
			return []storage.Chunk{{Number: 0, Data: slices.Concat(before, raw, after)}, {Number: 1, Data: list.EncodeChunk(nil, raw)}}
		}
		intact := r.Check(fetched(), nil, encode)
		if synctest.Wait(); compressed.Load() != 1 {
			t.Errorf("%d chunks were compressed, want only the raw one", compressed.Load())
		}

		damaged := fetched()
		damaged[1].Data[20] ^= 1
		rejected, err := r.Put(1, r.Check(damaged, nil, encode))
		if data, _ := r.Store.Chunk(1); rejected == nil || err != nil || data != nil || r.Complete(1, nil) == nil {
			t.Fatalf("a damaged chunk: %v, %v, %d bytes stored", rejected, err, len(data))
		}
		if err := errors.Join(r.Put(2, intact)); err != nil {
			t.Fatal(err)
		}
		if rejected, err := r.Replace(damaged[1], encode); rejected == nil || err != nil {
			t.Errorf("a damaged replacement: %v, %v", rejected, err)
		}
		for n := range uint64(2) {
			data, err := r.Store.Chunk(n)
			indexed := r.Store.Reader.ReadSections(section.Place{Chunk: n, Skip: 1000}, func(section.Section) bool { return false })
			if !bytes.Equal(data, list.EncodeChunk(nil, raw)) || !indexed {
				t.Errorf("chunk %d: %d bytes, indexed %v, %v", n, len(data), indexed, err)
			}
		}
	})
}

func TestAnImageThatIsNotTheOneAnnouncedIsRejected(t *testing.T) {
	r := Receiver{Store: emptyStore(t)}
	piece := func(n uint32) storage.Piece {
		return storage.Piece{Number: n, Data: list.EncodePiece(nil, []byte("ten bytes."))}
	}
	rejected, err := r.PutPieces(1, []storage.Piece{piece(0), piece(1)})
	if rejected != nil || err != nil {
		t.Fatal(rejected, err)
	}
	right := storage.Image{Index: 9, Generation: 1}
	for n := range uint32(2) {
		p := piece(n)
		p.Bytes = 10
		right.Add(p)
	}
	wrong := right
	wrong.Sum++
	if err := r.Complete(1, &right); err != nil {
		t.Errorf("the announced image: %v", err)
	}
	if err := r.Complete(1, &wrong); err == nil {
		t.Error("a wrong checksum was accepted")
	}
	if err := r.Complete(2, &right); err == nil {
		t.Error("pieces of another transfer were accepted")
	}
	bad := piece(2)
	bad.Data[3] ^= 1
	if rejected, err := r.PutPieces(1, []storage.Piece{bad}); rejected == nil || err != nil {
		t.Errorf("a damaged piece: %v, %v", rejected, err)
	}
}
