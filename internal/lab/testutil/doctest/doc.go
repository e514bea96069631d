// Package doctest reads pages of documentation, so that tests can run
// their commands, compare the output with what the page shows, and
// follow their links. CONTRIBUTING.md explains how to write a page.
//
//   - page.go: a Markdown page as a sequence of code blocks, each with its annotations,
//     and the commands of a console block, each with the output that the page shows;
//   - compare.go: whether an output matches the one that a page shows;
//   - links.go: links and anchors, and whether the links are valid;
//   - shell.go: a shell in a scratch copy of the source, without a network.
//
// The tests are in internal/lab/manual (all pages), cmd/paxos (flags) and server (the API's endpoints).
package doctest
