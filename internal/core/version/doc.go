// Package version numbers the releases by what their processes understand, and names the features
// that a cluster must not begin to use unless all members permit them.
//
// # Invariants
//
//  1. The first command of a [Feature] is submitted only if the last [Report] of every member permits it.
//  2. A process that has reported a version below [Oldest] since it was last connected gets no answer when it asks for
//     decisions or promises. Its votes count. A report from before, or the lack of one, is no reason for that.
//
// Package internal/node/features collects the reports, and enforces both.
package version
