// Package report draws the history of a torture run and shows past runs in a browser.
//
// The files:
//
//   - charts.go: the files of a run's folder, and the latency and rate plots;
//   - timeline.go: a page with each client's operations over time;
//   - pages.go: the pages that list and show the runs in a folder.
package report
