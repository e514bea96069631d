// Package race lets tests take fewer cases with the race detector.
//
// An exhaustive test of code that runs in one goroutine takes 5 to 10 times as long with the race
// detector, which can find nothing there. Such a test takes a sample of its cases with it, and all
// of them in `go test ./...`: see [Stride] and [First].
package race
