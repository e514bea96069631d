package system

// The modes, before the umask, of the files and folders that are created for a store, a log, a learner's
// output or an import's journal. The owner's group may read them. Other users have no access.
const (
	FileMode   = 0o640
	FolderMode = 0o750
)

// ParentMode is the mode of a folder that is created only to hold such a folder.
const ParentMode = 0o755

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
