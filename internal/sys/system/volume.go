package system

// Volume describes a file system.
type Volume struct {
	Size     int64 // bytes
	Free     int64 // bytes that an unprivileged process can still write
	InMemory bool  // on a tmpfs, where a sync costs nothing
}
