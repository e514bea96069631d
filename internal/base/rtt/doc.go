// Package rtt estimates how long an answer takes, when a message without one is lost, and how much may be in flight.
//
// An [Uplink] estimates how many bytes a client should send at a time, so that the
// size of its batches follows its link. A batch has what the link carries in a quarter of
// the attempt timeout, and at least 4 KiB. Distance and slow disks do not count.
package rtt
