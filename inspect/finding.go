package inspect

import "fmt"

// Finding describes damage or, if Note is set, something harmless that is worth knowing.
type Finding struct {
	File   string `json:"file"`
	Offset int64  `json:"offset"` // in bytes from the start of File; -1: the entire file
	Detail string `json:"detail"`
	Note   bool   `json:"note,omitempty"`

	kind    findingKind
	segment string // path of the segment, for kindReference
}

// findingKind shows which findings can have one cause.
type findingKind uint8

const (
	kindOther     findingKind = iota
	kindCut                   // the database is shorter than its pages
	kindLog                   // a place in a file of the log
	kindReference             // a value of the database whose bytes in the log cannot be read
)

func (f Finding) String() string {
	if f.Offset < 0 {
		return fmt.Sprintf("%s: %s", f.File, f.Detail)
	}
	return fmt.Sprintf("%s at offset %d: %s", f.File, f.Offset, f.Detail)
}

// logFinding returns a finding about a place in a file of the log.
func logFinding(file string, offset int64, detail string) Finding {
	return Finding{File: file, Offset: offset, Detail: detail, kind: kindLog}
}
