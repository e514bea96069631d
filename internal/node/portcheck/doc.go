// Package portcheck detects the end of a leader's process on a network without connections.
//
// A dead leader and a paused one are equally silent, so a timeout that tolerates a pause delays
// each fail-over by as much. Their hosts differ: a datagram to a closed UDP port is answered with
// ICMP "port unreachable", and one to the open port of a paused process is not answered. When a
// heartbeat is late, a [Checker] therefore sends an empty datagram, a probe, to the address that
// the leader's heartbeats came from.
//
// A firewall may give the same answer for an open port. So the first heartbeat of a ballot is
// followed by a probe, too. The check begins with the second heartbeat. If a heartbeat arrives after
// a probe has failed, that ballot is not checked again.
//
// The result affects only liveness, like the end of a TCP connection: it shortens the wait before a
// pre-vote. If a probe or its answer is lost, or the leader's host has reached its limit of ICMP
// messages, the election timeout applies.
package portcheck
