// Package features tracks which commands the members of a cluster know. A member that skips a command
// has another list than the others, so a new kind of command is refused until all members know it.
//
// A member is asked with a Fetch of a chunk that cannot exist. Releases without this package answer
// that they lack the chunk, so they are told apart from members that are down, and see no malformed message.
// An answer also has what its sender remembers of the others, which counts for members that are down.
package features
