// Package chart draws lines and points over two axes as SVG, for torture
// runs (package internal/lab/torture/report) and benchmarks.
//
// For anything else, callers add their own SVG
// at the positions that X and Y return.
package chart
