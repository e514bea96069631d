package rebuilds

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"paxos/internal/datadir"
	"paxos/internal/diskread"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/system"
	"paxos/vfs"
)

// The reasons for which Check refuses a folder whose disk works.
var (
	ErrUnfinished = errors.New("a repair was interrupted")
	ErrNoRoom     = errors.New("no space for a new store")
)

// Check returns an error unless a folder can take a new store, for which it grows by that many bytes.
func Check(dir string, bytes int64, reserve Reserve) error {
	if err := cmp.Or(checkFinished(dir), CheckRoom(dir, bytes, reserve)); err != nil {
		return err
	}
	probe := filepath.Join(dir, datadir.Rebuilds, "probe") // a dead disk must not change the members at each restart
	return cmp.Or(Expect(dir), vfs.Replace(vfs.OS{}, probe, make([]byte, vfs.BlockBytes)), os.Remove(probe))
}

func checkFinished(dir string) error {
	if found, err := diskread.Exists(filepath.Join(dir, datadir.Plan)); !found {
		return err
	}
	return fmt.Errorf("%w: run paxos repair on %s again", ErrUnfinished, dir)
}

// CheckRoom returns ErrNoRoom if that many more bytes would cut into the reserve. Not every system reports its free space.
func CheckRoom(dir string, bytes int64, reserve Reserve) error {
	volume, err := platform.Of(dir).StatVolume(dir)
	if need := bytes + reserve.Of(volume.Size); err == nil && volume.Free < need {
		return fmt.Errorf("%w: %s needs %d free bytes, and has %d: mount the right volume, or free space, for example by moving an old store away", ErrNoRoom, dir, need, volume.Free)
	}
	return nil
}

// Reserve is the space that a server keeps free; see node.Options.ReserveBytes and ReservePercent.
type Reserve struct{ Bytes, Percent int64 }

// LeastReserve is how far Reserve.Percent may reduce the reserve, unless it exceeds a quarter of the
// volume. After commands are refused, a move and a checkpoint may each still write a chunk of 16 MiB.
const LeastReserve = 40 << 20

// Of returns how many bytes must stay free on a volume of a size.
func (r Reserve) Of(size int64) int64 {
	if r.Percent == 0 {
		return r.Bytes
	}
	return min(r.Bytes, max(size/100*r.Percent, min(LeastReserve, size/4)))
}

// StoreBytes returns the space that the deletion of a store would free, as far as its files can be listed.
func StoreBytes(dir string) (bytes int64) {
	for _, part := range datadir.Parts() {
		_ = filepath.Walk(filepath.Join(dir, part), func(_ string, info fs.FileInfo, err error) error {
			if err == nil {
				bytes += system.DiskBytes(info)
			}
			return nil
		})
	}
	return bytes
}
