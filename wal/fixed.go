package wal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"paxos/internal/base/crc"
	"paxos/internal/folder/diskread"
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

// writeChecked replaces a small file, atomically and durably, by content and its checksum.
func writeChecked(fsys vfs.FS, path string, content []byte) error {
	return vfs.Replace(fsys, path, order.AppendUint32(content, crc.Of(content)))
}

// readChecked reads what writeChecked wrote.
func readChecked(fsys vfs.FS, path string) ([]byte, error) {
	b, err := diskread.ReadFile(fsys, path, 8<<10)
	if diskread.IsBadBlock(err) {
		return nil, unreadable(path, 0, err)
	}
	if err != nil {
		return nil, err
	}
	size := len(b) - crc32.Size
	if size <= 0 || order.Uint32(b[size:]) != crc.Of(b[:size]) {
		return nil, corrupt(path, 0, "wrong length or checksum")
	}
	return b[:size], nil
}

// readFixed is readChecked for a struct of integers.
func readFixed[T any](fsys vfs.FS, path string) (content T, err error) {
	b, err := readChecked(fsys, path)
	if err == nil {
		_, err = binary.Decode(b, order, &content)
	}
	return content, err
}
