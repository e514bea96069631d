// Package stats summarizes measurements, for reports and for monitoring.
//
// A [Histogram] counts durations in buckets whose width grows with the
// value. Any quantile is accurate to within 1/64, in constant memory.
// [FixedHistogram] has fewer buckets, for monitoring, and is safe for concurrent use.
//
// A [Meter] estimates how far long work is, and the time that is left. It has no clock of its own.
package stats
