package engine

// MachineFigures contains the metrics of the machine at one point in time.
type MachineFigures struct {
	Applied          uint64 // commands of the list that it has applied, or received in an image
	Behind           uint64 // commands of the list that it has not applied yet
	Waiting          uint64 // commands that wait for their result on this node
	Images, Restores uint64 // written and restored since the start
	ImageFailures    uint64 // Snapshots that failed since the start
	ImageBytes       uint64 // of the newest image, before compression
	ImageCommands    uint64 // that the newest image covers
}

// MachineFigures returns the metrics of the machine. ok is false if there is no machine.
func (e *Engine) MachineFigures() (f MachineFigures, ok bool) {
	if !e.hasJoined() {
		return f, false
	}
	r := e.reader
	if r == nil {
		return f, false
	}
	newest, counts := e.node.Images().Newest, r.Counts()
	f = MachineFigures{
		Applied:       r.Next(),
		Waiting:       counts.Waiting,
		Images:        counts.Images,
		Restores:      counts.Restores,
		ImageFailures: counts.ImageFailures,
		ImageBytes:    newest.Bytes,
		ImageCommands: newest.Index,
	}
	f.Behind = max(e.node.View().Length(), f.Applied) - f.Applied
	return f, true
}
