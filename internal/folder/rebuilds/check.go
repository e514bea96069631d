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

// CheckRoom returns ErrNoRoom if that many more bytes would cut into the reserve. Not every system reports its free space.
func CheckRoom(dir string, bytes int64, reserve Reserve) error {
	volume, err := platform.Of(dir).StatVolume(dir)
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		return CheckRoom(parent, bytes, reserve)
	}
	if need := bytes + Enough(reserve.Of(volume.Size)); err == nil && volume.Free < need {
		return fmt.Errorf("%w: %s needs %d free bytes, and has %d: mount the right volume, or free space, for example by moving an old store away; or trim the list", ErrNoRoom, dir, need, volume.Free)
	}
	return nil
}

// Claims keeps the rebuilds on one volume from counting on the same free space.
type Claims struct {
	mu    sync.Mutex
	sizes map[string]int64 // to which each folder will grow
}

// Claim is CheckRoom beside what the other folders have yet to write. It replaces the folder's earlier claim.
func (c *Claims) Claim(dir string, bytes int64, reserve Reserve) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.sizes, dir)
	need := bytes
	for other, size := range c.sizes {
		need += max(size-diskBytes(other), 0)
	}
	if err := CheckRoom(dir, need, reserve); err != nil {
		return err
	}
	if c.sizes == nil {
		c.sizes = map[string]int64{}
	}
	c.sizes[dir] = diskBytes(dir) + bytes
	return nil
}

// Release ends the claim of a folder.
func (c *Claims) Release(dir string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.sizes, dir)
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
