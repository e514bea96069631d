// Package features decides which features a cluster may use, and which processes are too old for it. A member that skips a command
// has another list than the others, so a new kind of command is refused until all members permit it (package internal/core/control).
//
// [Enabled] derives from the list what is in use. A [Table] has what the other processes
// have reported, and a [Check] asks the members again before the first use of a feature.
package features
