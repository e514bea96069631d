// Package race adapts tests to the race detector.
//
// Code that runs in one goroutine takes 5 to 10 times as long with the race detector, which can find
// nothing there. [First] drops cases that every run without the detector must have. A sweep over
// cases that are alike uses package size instead.
package race
