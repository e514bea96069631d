package connections

import "paxos/internal/system"

const (
	// reservedFiles is the number of file descriptors that clients cannot use: about 30
	// for the store and the runtime, two for each peer, 32 for a metrics listener, and the
	// rest for files that are opened briefly (segments, images, backups, inspection).
	reservedFiles = 128
	// minConnections is the number of connections that any limit allows.
	minConnections = 16
)

// Within returns how many of the wanted connections the limit on open files
// allows.
func Within(wanted int) int {
	files, known := system.MaxFiles()
	if !known {
		return wanted
	}
	return within(wanted, files)
}

func within(wanted int, files uint64) int {
	if files >= uint64(wanted)+reservedFiles+excessConnections {
		return wanted
	}
	return min(wanted, max(minConnections, int(files)-reservedFiles-excessConnections))
}
