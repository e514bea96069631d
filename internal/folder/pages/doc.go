// Package pages reads the file of a bbolt database without bbolt. It is read-only.
//
// bbolt itself waits for a lock on the file, maps it into memory, trusts all pages except its two
// meta pages, and panics on damage. This package only calls ReadAt. It checks every number before
// using it, reports the file offset of each problem, and continues with the undamaged parts.
//
// # Usage
//
//	file := pages.New(path, reader, size)
//	meta, problems, err := file.Newest()        // or the meta page pinned by a running process
//	walk := file.Walk(meta, report)
//	err = walk.Each(walk.Root(), nil, visit)    // every key of the tree, in order
//	walk.Rest()                                 // every page that is not in a tree
//
// Each visits an [Element]; an element that is a bucket has a [Tree] of its own. Values does the
// same for a bucket of values, in which large values have buckets of their own. Branches checks a
// tree without its leaves; package kv calls it before bbolt opens a file. A Walk visits every
// page once, so reading a page again requires a new Walk.
//
// The memory use is that of one path from the root to a leaf, and one bit per page
// of the file: 32 KiB for 1 GiB.
//
// # Implementation
//
// meta.go decodes the meta pages, page.go the header and the elements of a page. walk.go
// traverses trees, large.go reads large values, and freelist.go checks the pages that are not in
// a tree. free.go finds the free pages without walking the trees.
package pages
