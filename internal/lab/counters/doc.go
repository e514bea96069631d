// Package counters keeps the coverage counters of a process that is killed.
//
// A program that was built with -cover writes its counters when it exits, which most processes of a torture
// run never do. With the build tag soak, a program that imports this package also writes them to GOCOVERDIR four
// times a second. That needs -covermode atomic. Without the tag, the package is empty.
package counters
