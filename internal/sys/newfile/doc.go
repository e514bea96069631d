// Package newfile writes a file that gets its name only when it is complete, and that
// never replaces another file, also on file systems without hard links. Write does neither.
package newfile
