// Package features decides which features a cluster may use. A member that skips a command has another list
// than the others, so a new kind of command is refused until all members permit it (package internal/core/version).
//
// [Enabled] and [ClusterVersion] derive from the list what is in use. A [Table] has what the members have
// reported, and a [Check] asks them again before the first use of a feature.
package features
