package load

import "slices"

// Op is a kind of operation.
type Op string

// Operations that any state of a system allows.
const (
	Write  Op = ""       // one durable value
	Read   Op = "read"   // one linearizable read
	Post   Op = "post"   // one HTTP request with PostValues values
	Retain Op = "retain" // not measured: sets a retention policy of MaxBytes
)

// Operations on a server that keeps a list.
const (
	Fill         Op = "fill"          // not measured: appends Entries values, within Duration
	ReadAny      Op = "read-any"      // one entry at a random index
	ReadNewest   Op = "read-newest"   // one of the last PageEntries entries
	ReadPage     Op = "read-page"     // the PageEntries entries after the caller's previous page
	Single       Op = "single"        // one durable value in one request, on a connection for each caller
	Watched      Op = "watched"       // a Single of an open loop, whose delivery to a watcher is timed as well
	StartReaders Op = "start-readers" // starts Watchers and Replayers, which outlast the phase
	StopReaders  Op = "stop-readers"  // stops them
	StartAppends Op = "start-appends" // starts an open loop of Singles, which outlasts the phase
	StopAppends  Op = "stop-appends"  // stops it, and has its result
	Verify       Op = "verify"        // not measured: compares the server's own list with the Fill
)

const (
	// PostValues is the number of values in a Post.
	PostValues = 1000
	// PageEntries is the number of entries in a ReadPage.
	PageEntries = 10
)

// ReadsEntries reports whether the operation returns entries of a list.
func (o Op) ReadsEntries() bool { return o == ReadAny || o == ReadNewest || o == ReadPage }

// OnList reports whether the operation needs a server that keeps a list.
func (o Op) OnList() bool {
	return o.ReadsEntries() || slices.Contains([]Op{Fill, Single, Watched, StartReaders, StopReaders, StartAppends, StopAppends, Verify}, o)
}
