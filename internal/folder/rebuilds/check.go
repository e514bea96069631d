package rebuilds

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"paxos/internal/folder/datadir"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/system"
	"paxos/vfs"
)

// ErrNoRoom is returned if a new store does not fit on its volume.
var ErrNoRoom = errors.New("no space for a new store")

// CheckWritable returns an error unless a folder can take a new store, apart from its size.
func CheckWritable(dir string) error {
	if err := checkReplaceable(dir); err != nil {
		return err
	}
	probe := filepath.Join(dir, datadir.Rebuilds, "probe") // a dead disk must not change the members at each restart
	return cmp.Or(Expect(dir), vfs.Replace(vfs.OS{}, probe, make([]byte, vfs.BlockBytes)), os.Remove(probe))
}

func checkReplaceable(dir string) error {
	if verdict := datadir.Judge(vfs.OS{}, dir, 0); verdict.Interrupted() {
		return verdict.Err
	}
	return CheckMovable(dir)
}

// CheckRoom is CheckFree for a folder whose store has yet to be moved aside.
func CheckRoom(dir string, bytes int64, reserve Reserve) error {
	if volume, _ := platform.Of(dir).StatVolume(dir); volume.Overlay { // a missing folder has no store
		// Moving the old store copies its files from lower layers, and any file may be in one. Its deletion helps only after that.
		bytes = max(bytes, 0) + StoreBytes(dir)
	}
	return CheckFree(dir, bytes, reserve)
}

// CheckFree returns ErrNoRoom if that many more bytes would cut into the reserve. Not every system reports its free space.
func CheckFree(dir string, bytes int64, reserve Reserve) error {
	volume, err := platform.Of(dir).StatVolume(dir)
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		return CheckFree(parent, bytes, reserve)
	}
	if need := bytes + Enough(reserve.Of(volume.Size)); err == nil && volume.Free < need {
		return fmt.Errorf("%w: %s needs %d free bytes, and has %d: mount the right volume, or free space, for example by moving an old store away; or trim the list", ErrNoRoom, dir, need, volume.Free)
	}
	return nil
}

// Claims keeps the rebuilds on one volume from counting on the same free space.
type Claims struct {
	mu    sync.Mutex
	sizes map[*Claim]int64 // to which the folder of each will grow
}

// Claim is the space that one start needs for its folder. Another start on that folder cannot change or release it.
type Claim struct {
	all *Claims
	dir string
}

// New returns an empty Claim for a folder.
func (c *Claims) New(dir string) *Claim { return &Claim{all: c, dir: dir} }

// Set is CheckRoom beside what the other claims have yet to write. It replaces the earlier size.
func (c *Claim) Set(bytes int64, reserve Reserve) error {
	all := c.all
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.sizes, c)
	need := bytes
	for other, size := range all.sizes {
		need += max(size-diskBytes(other.dir), 0)
	}
	if err := CheckRoom(c.dir, need, reserve); err != nil {
		return err
	}
	if all.sizes == nil {
		all.sizes = map[*Claim]int64{}
	}
	all.sizes[c] = diskBytes(c.dir) + bytes
	return nil
}

// Release empties the claim.
func (c *Claim) Release() {
	c.all.mu.Lock()
	defer c.all.mu.Unlock()
	delete(c.all.sizes, c)
}

// Reserve is the space that a server keeps free; see node.Options.ReserveBytes and ReservePercent.
type Reserve struct{ Bytes, Percent int64 }

// TrimBytes is the free space that a trim needs at most. Its checkpoints keep two copies of the
// list's incomplete chunk, of up to 16 MiB each, and the log may need two more files of 4 MiB.
const TrimBytes = 40 << 20

// LeastReserve returns how far Reserve.Percent may reduce the reserve on a volume of a size.
// A tiny volume is fit only for short values, whose trim needs less than TrimBytes.
func LeastReserve(size int64) int64 { return min(TrimBytes, size/4) }

// Of returns how many bytes must stay free on a volume of a size.
func (r Reserve) Of(size int64) int64 {
	if r.Percent == 0 {
		return r.Bytes
	}
	return min(r.Bytes, max(size/100*r.Percent, LeastReserve(size)))
}

// Enough returns the free space that a new voter needs, and at which a shortage ends. Its margin prevents frequent changes.
func Enough(reserve int64) int64 { return reserve + reserve/8 }

// CopyBytes returns the space for a copy of a store of a size. The copy has its own log, and its database grows in steps.
func CopyBytes(source int64) int64 {
	const mostOverhead = 32 << 20
	return source + min(source, mostOverhead)
}

// StoreBytes returns the space that the deletion of a store would free, as far as its files can be listed.
func StoreBytes(dir string) (bytes int64) {
	for _, part := range datadir.Parts() {
		bytes += diskBytes(filepath.Join(dir, part))
	}
	return bytes
}

func diskBytes(path string) (bytes int64) {
	_ = filepath.Walk(path, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			bytes += system.DiskBytes(info)
		}
		return nil
	})
	return bytes
}
