// Package waker waits in poll(2) for descriptors, an alarm, or a call from another goroutine.
package waker
