// Package progress estimates how far long work is, and the time that is left. It has no clock of its own.
package progress
