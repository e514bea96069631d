// Package docs has no code, only the manual: start reading at README.md.
// The tests of its pages are in internal/lab/manual.
package docs
