// Package histogram counts durations in buckets whose width grows with the
// value. Any quantile is accurate to within 1/64, in constant memory.
// [Fixed] has fewer buckets, for monitoring, and is safe for concurrent use.
package histogram
