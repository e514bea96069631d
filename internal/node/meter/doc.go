// Package meter measures the commits, values, checkpoints and leaders of a process, for monitoring.
package meter
