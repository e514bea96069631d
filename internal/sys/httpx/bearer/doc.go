// Package bearer checks the bearer tokens of clients and of peers.
//
// A token keeps out hosts that do not have it. It travels as it is, so only TLS protects it from
// a host that reads the traffic or takes the address of a member.
package bearer
