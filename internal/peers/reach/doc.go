// Package reach describes how well a member reaches the others, so that status, metrics and errors agree.
//
//   - link.go: what a node has measured of a link, combined with the state of the transport's connection;
//   - voters.go: the [Voters] whose silence prevents a majority.
package reach
