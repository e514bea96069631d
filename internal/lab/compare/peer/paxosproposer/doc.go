// Command paxosproposer runs the proposer of the multicast
// roles. A client in the same process generates the load.
package main
