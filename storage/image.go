package storage

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/storage/kv"
)

// An image is a snapshot of a program's state machine, stored in pieces. It covers the
// list's entries below its index. The store keeps the two newest images and may drop
// the chunks below the older one.
//
// Invariants, including after a crash at any step:
//
//  1. A named image has all its pieces: the transaction that names it follows
//     those that write them.
//  2. There is no gap: all chunks from Kept on that the head needs are stored. If Kept is not 0,
//     the newest image covers all chunks before it, or there is none and a decided trim has passed them.
//  3. Kept never decreases. Nor does the newest index, unless that image is damaged (Database.Shed).
//  4. Only chunks below Kept or the highest Checkpoint.Floor, and pieces of images that are neither named
//     nor being written, are deleted, unless a Hold keeps them.
//
// So deletion comes last and may take any number of transactions. The remains
// after a crash are deleted later.

// MaxImageIndex is the highest index of an image. A list has at most 2^53-1 entries, and an index
// is rounded up to a multiple of protocol.ChunkEntries if the list continues after it.
const MaxImageIndex = 1<<53 - protocol.ChunkEntries

// Image describes an image of the store. The zero Image means none.
type Image struct {
	Index      uint64 // the first entry of the list that it does not cover
	Generation uint32 // unique in the store, from 1
	Pieces     uint32
	Bytes      uint64 // size of the pieces before encoding
	Sum        uint64 // checksum of the pieces, independent of their order; see pieceSum
}

// Add adds a piece to the counts and the checksum. The order of the pieces does not matter.
func (i *Image) Add(p Piece) {
	i.Pieces++
	i.Bytes += uint64(p.Bytes)
	i.Sum += pieceSum(p)
}

// SamePieces reports whether two images have the same counts and checksum of pieces.
func (i Image) SamePieces(other Image) bool {
	return i.Pieces == other.Pieces && i.Bytes == other.Bytes && i.Sum == other.Sum
}

// Front returns how many of a list's first chunks i covers completely.
func (i Image) Front(chunks uint64) uint64 { return min(i.Index/protocol.ChunkEntries, chunks) }

// Images holds the named images.
type Images struct {
	Newest, Before Image
	Kept           uint64 // chunks below this number are dropped, or may be
}

// Piece is a part of an image, as it is stored and sent.
type Piece struct {
	Number uint32
	Data   []byte // not empty
	Bytes  int    // size before encoding
}

// pieceSum returns the contribution of a piece to Image.Sum. The sum does not depend on the
// order of the pieces, so a fetched image is checked without reading its pieces again. The
// contribution is not a CRC-32C, because an encoded piece ends with its own: a CRC-32C of both
// is the same for all pieces of one length.
func pieceSum(p Piece) uint64 {
	number := binary.BigEndian.AppendUint32(nil, p.Number)
	return uint64(crc32.Update(crc32.ChecksumIEEE(number), crc32.IEEETable, p.Data)) + 1
}

// Images returns the named images.
func (d *Database) Images() Images { return d.images.current() }

// ImagePiece returns a piece of an image, or nil if the image is not named any more.
func (r *Reader) ImagePiece(generation, number uint32) (data []byte, err error) {
	err = r.viewPart(Part{PartImage, uint64(generation)}, fmt.Sprintf("read piece %d of image %d", number, generation), func(tx kv.Tx) error {
		if data, err = r.files.getLong(tx, nil, format.BucketImages, format.PieceKey(generation, number)); data != nil || err != nil {
			return err
		}
		named, err := r.files.readImages(tx)
		for _, i := range []Image{named.Newest, named.Before} {
			if i.Generation == generation && number < i.Pieces {
				return r.files.damaged("piece %d of image %d is %w, it has %d", number, generation, errMissing, i.Pieces)
			}
		}
		return err
	})
	return data, err
}

// ImageWriter writes an image. It is used by one goroutine, concurrently with checkpoints.
// Finish, Abort, or the checkpoint that installs the image ends it.
type ImageWriter struct {
	db      *Database
	image   Image
	pending []Piece // not written yet
	size    int     // size of pending, in bytes
	digests []byte  // see format.DigestsPiece
}

// BeginImage starts a new image.
func (d *Database) BeginImage() (*ImageWriter, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.firstErr.get(); err != nil {
		return nil, err
	}
	return &ImageWriter{db: d, image: Image{Generation: d.images.begin()}}, nil
}

// Put adds a piece, whose Data must not be modified afterwards. Pieces may be added in any order,
// each once. An error is permanent for the store (rule 9).
func (w *ImageWriter) Put(p Piece) error {
	w.image.Add(p)
	w.addDigest(p)
	w.pending = append(w.pending, p)
	if w.size += len(p.Data); w.size < w.db.transactionBytes {
		return nil
	}
	return w.flush(w.writePending)
}

// Matches reports whether the pieces match the counts and checksum of i, which
// another store reported.
func (w *ImageWriter) Matches(i Image) bool { return w.image.SamePieces(i) }

// flush makes the pending pieces durable in one transaction.
func (w *ImageWriter) flush(write func(kv.Tx) error) error {
	if err := w.db.write(fmt.Sprintf("write pieces of image %d", w.image.Generation), write); err != nil {
		return err
	}
	w.pending, w.size = nil, 0
	return nil
}

func (w *ImageWriter) writePending(tx kv.Tx) error {
	for _, p := range w.pending {
		if err := put(tx, format.BucketImages, format.PieceKey(w.image.Generation, p.Number), p.Data); err != nil {
			return err
		}
	}
	return nil
}

// Finish names the image, which covers the entries below index, and deletes data that is no
// longer needed. If a newer image was installed from a peer in the meantime, that one is kept. An
// error is permanent for the store (rule 9).
func (w *ImageWriter) Finish(index uint64) error {
	return w.finish(index, func(image Image, named Images, chunks uint64) Images {
		if image.Index > named.Newest.Index {
			// Chunks that the older image covers may be dropped, but only those in a checkpoint: later
			// chunks will still be written and must not count as dropped (invariant 2).
			named.Kept = max(named.Kept, named.Newest.Front(chunks))
			named.Newest, named.Before = image, named.Newest
		}
		return named
	})
}

// finish completes the image. add returns the named images with it, given the chunks of the last checkpoint.
func (w *ImageWriter) finish(index uint64, add func(Image, Images, uint64) Images) error {
	if err := w.flush(w.writeLast); err != nil {
		return err
	}
	w.image.Index = index
	if err := w.db.nameImage(w.image, add); err != nil {
		return err
	}
	return w.db.dropUnneeded()
}

// nameImage is the commit point of finish.
func (d *Database) nameImage(image Image, add func(Image, Images, uint64) Images) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.images.end(image.Generation)
	named := add(image, d.Images(), d.last.ChunkCount)
	if named == d.Images() {
		return nil
	}
	return d.setImages(fmt.Sprintf("name the image of the list's first %d entries", image.Index), named)
}

// setImages replaces the named images. The caller holds mu.
func (d *Database) setImages(doing string, named Images) error {
	if err := d.update(doing, named.write); err != nil {
		return err
	}
	d.images.named.Store(&named)
	return nil
}

// Abort discards the image.
func (w *ImageWriter) Abort() error {
	_ = w.db.nameImage(w.image, func(_ Image, named Images, _ uint64) Images { return named }) // writes nothing
	return w.db.dropUnneeded()
}

// install returns the images after the checkpoint that installs the image.
func (w *ImageWriter) install(index uint64, named Images, chunks uint64) Images {
	w.image.Index = index
	if index > named.Newest.Index {
		named.Newest, named.Before = w.image, named.Newest
	}
	named.Kept = max(named.Kept, w.image.Front(chunks))
	return named
}

// dropKeys limits the keys that one transaction deletes. Deleting a large value reads a
// page through the memory map. The page and its neighbors count as memory of this
// process until the next transaction.
const dropKeys = 64

// dropUnneeded deletes data that is no longer needed (invariant 4). It uses bounded transactions
// so that checkpoints are not delayed.
func (d *Database) dropUnneeded() error {
	for more := true; more; {
		var err error
		if more, err = d.dropSome(); err != nil {
			return err
		}
	}
	return nil
}

func (d *Database) dropSome() (more bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	const doing = "drop what images stand for"
	var chunks, pieces [][]byte
	err = d.reader.view(doing, func(tx kv.Tx) error {
		chunks, pieces = d.images.unneeded(tx, d.diskLow.Load())
		return nil
	})
	if err == nil && len(chunks)+len(pieces) > 0 {
		err = d.update(doing, func(tx kv.Tx) error {
			return errors.Join(d.deleteChunks(tx, chunks), deleteAll(tx, format.BucketImages, pieces))
		})
	}
	return len(chunks) == dropKeys || len(pieces) == dropKeys, err
}

func (d *Database) deleteChunks(tx kv.Tx, keys [][]byte) error {
	if len(keys) == 0 {
		return nil
	}
	if err := deleteIndexes(tx, keys[len(keys)-1]); err != nil {
		return err
	}
	for _, key := range keys {
		if _, err := d.front.references.drop(tx, d.files, key); err != nil {
			return err
		}
	}
	return deleteAll(tx, format.BucketChunks, keys)
}

func deleteAll(tx kv.Tx, b kv.Bucket, keys [][]byte) error {
	for _, key := range keys {
		if err := tx.Delete(b, key); err != nil {
			return err
		}
	}
	return nil
}

// errEnough stops an iteration over keys.
var errEnough = errors.New("enough")

// write stores i under the key "images", in little-endian order.
func (i Images) write(tx kv.Tx) error {
	return put(tx, format.BucketMeta, []byte(format.KeyImages), appendFixed(nil, i))
}

// DecodeNamedImages decodes the value of the key "images".
func DecodeNamedImages(value []byte) (i Images, err error) {
	if n, err := binary.Decode(value, binary.LittleEndian, &i); err != nil || n != len(value) {
		return Images{}, fmt.Errorf("images of %d bytes", len(value))
	}
	return i, i.check()
}

// readImages reads the named images and checks them against the state.
func (f *storeFiles) readImages(tx kv.Tx) (Images, error) {
	data, err := f.get(tx, format.BucketMeta, []byte(format.KeyImages))
	if err != nil || data == nil {
		return Images{}, err
	}
	named, err := DecodeNamedImages(data)
	if err != nil {
		return Images{}, f.damaged("%v", err)
	}
	return named, nil
}

// check returns an error if the images are inconsistent.
func (i *Images) check() error {
	if i.Newest.Index > MaxImageIndex {
		return fmt.Errorf("an image of the first %d entries, a list has fewer", i.Newest.Index)
	}
	if i.Newest.Index > 0 && i.Kept > i.Newest.Index/protocol.ChunkEntries || i.Before.Index > i.Newest.Index {
		return fmt.Errorf("images of the first %d and %d entries, but the chunks below %d are dropped",
			i.Before.Index, i.Newest.Index, i.Kept)
	}
	return nil
}

// maxDigests limits the digests of an image to 16 MiB, which a peer fetches as one blob (rule 8).
const maxDigests = 16 << 20 / sha256.Size

// addDigest records the digest of a piece.
func (w *ImageWriter) addDigest(p Piece) {
	if p.Number >= maxDigests {
		return
	}
	at, digest := int(p.Number)*sha256.Size, sha256.Sum256(p.Data)
	w.digests = append(w.digests, make([]byte, max(at+sha256.Size-len(w.digests), 0))...)
	copy(w.digests[at:], digest[:])
}

// writeLast writes the pending pieces of a complete image, and its digests if they can save anything.
func (w *ImageWriter) writeLast(tx kv.Tx) error {
	if err := w.writePending(tx); err != nil || w.image.Pieces < 2 || w.image.Pieces > maxDigests {
		return err
	}
	return put(tx, format.BucketImages, format.PieceKey(w.image.Generation, format.DigestsPiece), w.digests)
}
