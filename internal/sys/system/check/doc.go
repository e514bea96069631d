// Command check type-checks this module for all systems of docs/start/install.md, as 'go vet' does before
// its own checks. It compiles nothing, and so takes seconds where 'go vet' first compiles the
// standard library for each system.
package main
