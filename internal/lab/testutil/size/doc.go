// Package size selects how many of its seeds or cases a sweep takes. TEST_SIZE names one of three sizes:
//
//   - small, the default, as in CI: a sample. No test is skipped.
//   - medium, as in the soak's stage wide: all cases of a short sweep, and a sample of a long one.
//   - full, as in its stage tests: all cases.
//
// Use it only for cases that are alike. Cases that each make a claim of their own belong in every run.
//
// Call it from a test, not while the package is initialised: only then does go test take the
// variable into account when it reuses a result.
//
// Code that runs in one goroutine takes 5 to 10 times as long with the race detector, which can find
// nothing there. [FirstWithRace] drops cases that every run without the detector must have.
package size
