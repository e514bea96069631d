// Package rawhttp is the minimal HTTP/1.1 client of `paxos bench` and the comparison. It
// replaces http.Client, which costs more CPU time than the server that shares the machine.
package rawhttp
