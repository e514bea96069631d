// Package cores holds the protocol cores of one process, for the machine and the side protocols that share them.
package cores
