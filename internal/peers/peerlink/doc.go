// Package peerlink combines what a node has measured of a link with the state of the transport's connection.
package peerlink
