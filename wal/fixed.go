package wal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"paxos/vfs"
)

// encodeFixed encodes a struct of integers.
func encodeFixed(content any) []byte {
	b, err := binary.Append(nil, order, content)
	if err != nil {
		panic(fmt.Sprintf("wal: %T has a fixed size: %v", content, err))
	}
	return b
}

// writeFixed replaces a file, atomically and durably, by a struct of integers and its checksum.
func writeFixed(fsys vfs.FS, path string, content any) error {
	b := encodeFixed(content)
	return vfs.Replace(fsys, path, order.AppendUint32(b, crc32.Checksum(b, castagnoli)))
}

// readFixed reads what writeFixed wrote.
func readFixed[T any](fsys vfs.FS, path string) (content T, err error) {
	b, err := readSmall(fsys, path)
	if err != nil {
		return content, err
	}
	size := binary.Size(content)
	if len(b) != size+crc32.Size || order.Uint32(b[size:]) != crc32.Checksum(b[:size], castagnoli) {
		return content, corrupt(path, 0, "wrong length or checksum")
	}
	_, err = binary.Decode(b, order, &content)
	return content, err
}

// readSmall returns the first 4 KiB of a file.
func readSmall(fsys vfs.FS, path string) ([]byte, error) {
	file, err := fsys.OpenRead(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.NewSectionReader(file, 0, 4<<10))
}
