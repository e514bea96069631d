package size

import (
	"fmt"
	"os"
)

// Full reports whether sweeps run at full size. It panics if TEST_SIZE has an unknown value,
// so that a typing error does not shrink the tests unnoticed.
//
// Call it from a test, not while the package is initialised: only then does go test take the
// variable into account when it reuses a result.
func Full() bool {
	switch value := os.Getenv("TEST_SIZE"); value {
	case "", "small":
		return false
	case "full":
		return true
	default:
		panic(fmt.Sprintf("TEST_SIZE=%s: want small or full", value))
	}
}

// Pick returns small by default, and full at full size.
func Pick[T any](small, full T) T {
	if Full() {
		return full
	}
	return small
}

// Stride returns n by default, and 1 at full size: a test that takes every Stride(n)-th case takes
// all of them at full size. If kinds of cases alternate, n must have no common factor with their
// number, or some kinds are never taken.
func Stride(n int) int { return Pick(n, 1) }
