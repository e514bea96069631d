// Package cores holds the protocol cores of one process, for the machine and the parts that share them.
package cores
