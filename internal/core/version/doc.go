// Package version numbers the releases by what their processes understand, and assigns each feature to a version.
//
// A process runs a version. The cluster's version is the lowest one that can apply its list.
//
// # Invariants
//
//  1. The cluster's version never decreases. It rises with the first command of a later version.
//  2. That command is submitted only if the last [Report] of every member permits its feature.
//  3. A member that runs a version below the cluster's gets no answer when it asks for decisions or promises.
//     It may still apply a command for which it voted before its downgrade.
//
// Package node/internal/features collects the reports, and enforces the last two.
package version
