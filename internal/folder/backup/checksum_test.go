package backup

import (
	"crypto/sha256"
	"encoding/binary"

	"paxos/internal/base/crc"
)

// fixChecksums corrects the checksums in a file as far as its frames are recognizable, so
// that fuzzing gets past them. It corrects the SHA-256 at the end only if whole is set.
func fixChecksums(file []byte, whole bool) {
	if len(file) < headerBytes {
		return
	}
	sum := crc.Of(file[:headerBytes-sumBytes])
	binary.LittleEndian.PutUint32(file[headerBytes-sumBytes:], sum)
	for at := headerBytes; len(file)-at >= frameBytes+sumBytes; {
		n := int(binary.LittleEndian.Uint32(file[at+4:]))
		end := at + frameBytes + n
		if n < 0 || n > len(file) || end+sumBytes > len(file) {
			return
		}
		if binary.LittleEndian.Uint32(file[at:]) == kindEnd && n == sha256.Size && whole {
			sum := sha256.Sum256(file[:at])
			copy(file[at+frameBytes:], sum[:])
		}
		sum = crc.Extend(sum, file[at:end])
		binary.LittleEndian.PutUint32(file[end:], sum)
		at = end + sumBytes
	}
}
