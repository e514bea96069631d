//go:build unix

package enginetest

import "golang.org/x/sys/unix"

// readOnly returns a copy of data that cannot be written. It is never unmapped, because a machine may refer to it.
func readOnly(data []byte) ([]byte, error) {
	memory, err := unix.Mmap(-1, 0, len(data)+1, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return nil, err
	}
	copy(memory, data)
	return memory[:len(data)], unix.Mprotect(memory, unix.PROT_READ)
}
