// Package size lets a long sweep take a sample of its seeds or cases by default, and all of them
// with TEST_SIZE=full, as in CI and `make soak`. No test is skipped at the small size.
//
// Use it only for cases that are alike. Cases that each make a claim of their own belong in every run.
package size
