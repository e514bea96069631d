// Command program writes a Go program that uses the entire exported API of a release,
// each name in every way that a user's program may. If a later version compiles it,
// programs written against the release compile, too. Moved names may be aliases.
//
// It reads lines "import-path export-file" from standard
// input, which .ci/api-check generates with go list.
package main
