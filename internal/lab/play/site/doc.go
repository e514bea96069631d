// Package site makes the files of the page on which people see Paxos work: those of internal/sys/httpx/page,
// and package play compiled to WebAssembly.
package site
