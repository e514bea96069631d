package catchup

import (
	"testing"

	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/storage/kv"
	"paxos/vfs"
)

func TestAnImageThatIsNotTheOneAnnouncedIsRejected(t *testing.T) {
	store, _, err := storage.Open(storage.Options{
		Dir: "/d", Init: true, FS: vfs.NewMem(1), OpenDB: kv.NewMemory().Open, SegmentBytes: 4096,
		Want: storage.Identity{Cluster: 1, Role: protocol.RoleServer, ID: 1},
	})
	if err != nil {
		t.Fatal(err)
	}
	r := Receiver{Store: store}
	piece := func(n uint32) storage.Piece {
		return storage.Piece{Number: n, Data: list.EncodePiece(nil, []byte("ten bytes."))}
	}
	rejected, err := r.Put(1, nil, []storage.Piece{piece(0), piece(1)})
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
	if rejected, err := r.Put(1, nil, []storage.Piece{bad}); rejected == nil || err != nil {
		t.Errorf("a damaged piece: %v, %v", rejected, err)
	}
}
