// Package report computes medians and ratios from the measurements of package compare.
//
// report.go computes the report. summary.go writes the Markdown tables of docs/reference/performance.md,
// text.go the complete ones, and page.go inserts both into pages. plots.go draws latency against load.
// readers.go has the tables of readers and crowds, bulk.go those of bulk work,
// and long.go the table and the plots of the long runs. logs.go has the table of the write-ahead logs.
// losses.go finds where a peer is better.
package report
