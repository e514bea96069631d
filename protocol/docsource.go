package protocol

import _ "embed"

// DocSource is the file with the package comment, for programs that show the safety rules.
//
//go:embed doc.go
var DocSource string
