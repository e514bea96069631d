//go:build !nolinux

package vfs

// Direct implements [DirectWriter]. Whole blocks help even where the cache
// cannot be bypassed: the kernel need not read them, which may fail.
func (f *osFile) Direct(end int64) File {
	d, ok := newDirect(f, end)
	if ok {
		f.BypassCache(BlockBytes)
	}
	return d
}
