// Package loopback reads the config file of a cluster of multicast roles for
// the programs of the comparison, which must use the interface lo only.
package loopback
