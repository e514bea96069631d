// Package needs skips tests whose requirements this machine does not meet, and reports what is missing.
//
// It also separates the two tiers of tests. The functions that ask for another program, for root or for
// a long run exist only with the build tag integration. If the compiler reports one of them as
// undefined, move the test into a file with that tag.
package needs
