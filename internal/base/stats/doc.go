// Package stats has the median, for the reports of measurements.
package stats
