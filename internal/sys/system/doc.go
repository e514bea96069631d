// Package system has the calls that differ between operating systems. The name of a file shows
// which systems use it:
//
//   - *_linux.go: Linux;
//   - *_unix.go: Linux, macOS and the BSDs;
//   - *_other.go: macOS and the BSDs, or all other systems;
//   - *_none.go: systems on which no server runs: Windows, and js/wasm for the simulator.
//
// Build with -tags nolinux to use the code of the other systems on Linux, for tests.
package system
