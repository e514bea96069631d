// Package manual has no code, only the tests of the README and the pages in docs: every command
// in them is run, every Go snippet is tested code, every link leads somewhere, and the imports
// follow the layers. The examples of the last release are run, too. CONTRIBUTING.md explains how
// to write a page so that this works, and the machinery is in internal/lab/testutil/doctest.
package manual
