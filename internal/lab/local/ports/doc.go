// Package ports chooses ports on this host for the clusters that tests, demo and benchmark start.
//
// A port that is free now may be in use when the server binds it: by another
// cluster that starts at the same time, or as the local port of a connection.
// Therefore no other process chooses the same port until this one ends, and
// all ports are below the range that the system assigns automatically.
package ports
