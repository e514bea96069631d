//go:build !nolinux

package datadir

import (
	"fmt"
	"os"
)

// shortPath returns a short path of a directory, which is valid until done is called.
func shortPath(dir string) (path string, done func(), err error) {
	folder, err := os.Open(dir)
	if err != nil {
		return "", nil, err
	}
	return fmt.Sprintf("/proc/self/fd/%d", folder.Fd()), func() { _ = folder.Close() }, nil
}
