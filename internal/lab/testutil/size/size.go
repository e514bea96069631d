package size

import (
	"fmt"
	"os"
)

// Among returns the value for the selected size. It is for a sweep that is too long for the medium size.
// It panics if TEST_SIZE has an unknown value, so that a typing error does not shrink the tests unnoticed.
func Among[T any](small, medium, full T) T {
	switch value := os.Getenv("TEST_SIZE"); value {
	case "", "small":
		return small
	case "medium":
		return medium
	case "full":
		return full
	default:
		panic(fmt.Sprintf("TEST_SIZE=%s: want small, medium or full", value))
	}
}

// Small reports whether sweeps run at the small size.
func Small() bool { return Among(true, false, false) }

// Full reports whether sweeps run at full size.
func Full() bool { return Among(false, false, true) }

// Pick returns small at the small size, and all at the other two.
func Pick[T any](small, all T) T { return Among(small, all, all) }

// Stride returns n at the small size, and 1 at the other two: a test that takes every Stride(n)-th
// case then takes all of them. If kinds of cases alternate, n must have no common factor with their
// number, or some kinds are never taken.
func Stride(n int) int { return Pick(n, 1) }
