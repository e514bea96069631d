package system

// OptionalFiles returns how many files a process may keep open only to save time, under a limit from [MaxFiles].
// They are enough for a log of the default size. Under a low limit, connections need the descriptors more.
func OptionalFiles(limit uint64) int {
	const (
		optional   = 256
		leastLimit = 16384 // LimitNOFILE in packaging/common.service
	)
	if limit < leastLimit {
		return 0
	}
	return optional
}

// WholeFile is the length with which [DropCached] drops all of a file.
const WholeFile = 0
