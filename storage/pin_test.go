package storage

import (
	"net"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/vfs"
)

func TestSocketPathIsShortWhateverTheFolder(t *testing.T) {
	for _, length := range []int{1, 200} {
		dir := filepath.Join(t.TempDir(), strings.Repeat("d", length))
		must(t, vfs.OS{}.MkdirAll(dir))
		path, done, err := datadir.SocketPath(dir, "a.sock")
		must(t, err)
		listener, err := net.Listen("unix", path)
		must(t, err)
		if names, err := (vfs.OS{}).List(dir); err != nil || len(names) != 1 || names[0] != "a.sock" {
			t.Errorf("a folder of %d letters has %q, %v", length, names, err)
		}
		must(t, listener.Close())
		done()
	}
}
