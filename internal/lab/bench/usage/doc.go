// Package usage samples the CPU time, the memory and the stores
// of running processes, for `paxos bench` and the comparison.
package usage
