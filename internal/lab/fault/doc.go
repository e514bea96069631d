// Package fault names the kinds of fault that the simulator and paxos torture inject. The simulator has
// all of them. On real machines, torture has those that it can cause, some in several forms.
package fault
