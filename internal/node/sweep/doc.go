// Package sweep determines the trims that only a replica with the list's chunks can: those for a limit
// of bytes, and the drop of chunks with fragments (list.Front). It only proposes them. They are decided
// like any command, so a replica that errs, or is outdated, cannot make the lists differ.
package sweep
