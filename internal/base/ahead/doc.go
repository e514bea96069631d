// Package ahead computes results on free cores before they are needed. Backups, restores and
// transfers use it to check and compress chunks while they read and write others.
//
// The work must only compute: it does no I/O, and shares no memory that changes. So the caller's reads and
// writes keep their goroutine and their order, and a caller that gives up has nothing to stop or close.
package ahead
