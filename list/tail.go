package list

import "paxos/protocol"

// HeadTail returns the part of a head that has the entries after the last chunk, and the index of the first of them. These
// bytes are the same in every replica. It checks neither them nor the checksum, so that it can locate damaged entries.
// The tail is empty if there is none, or if the fields before it are malformed.
func HeadTail(head []byte) (first uint64, tail []byte) {
	const lengthAt = 16
	d := decoder{rest: head}
	d.take(lengthAt)
	length := d.u64()
	d.sessions(New(Options{}).sessions.limit, length)
	return length - length%protocol.ChunkEntries, d.take(d.count("bytes of the tail", 1))
}
