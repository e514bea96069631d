// Package section divides a chunk of the list into sections: runs of entries that can be read,
// decompressed and checked without the rest of the chunk.
//
// Sections do not change the format of a chunk. An uncompressed chunk can be cut at any entry. A compressed
// one is a single zstd frame, whose blocks do not refer to each other (frame.go). The chunk's [Index]
// has the place and the checksum of each section (index.go).
//
// # Invariants
//
//  1. A section is returned only if its entries have the checksum that they had when the index was made.
//  2. An index is only a shortcut. If it is missing or does not fit, or a section is damaged, the
//     reader gets no section and reads the whole chunk. That read reports damage, and starts the repair.
package section
