// Package config reads the two files that define a cluster: the config
// file of the multicast roles and the cluster file of the list servers.
//
// Both are text files in any encoding that package input decodes; "-" is standard input.
//
// # The config file of the multicast roles
//
// Each line contains one setting: key and value, separated by white space.
// Blank lines and everything after a # are ignored. The order does not matter.
//
//	key             value                          default
//	clients         ADDRESS PORT                   must be given, see below
//	proposers       ADDRESS PORT                   must be given, see below
//	acceptors       ADDRESS PORT                   must be given, see below
//	learners        ADDRESS PORT                   must be given, see below
//	timeout         seconds, 0 to 86400            0
//	acceptor_count  1 to 63                        3
//	interface       name of a network interface    chosen
//	ttl             1 to 255                       1
//	cluster         a word of up to 64 bytes       made from the other settings
//	key_file        path, without white space      none: no authentication
//	clock_tolerance seconds, 1 to 86400            60
//	port_check      on or off                      off with multicast, otherwise on
//
// Addresses are IPv4 multicast addresses, and no two groups have the
// same address and port. A key may appear only once. Anything else is an
// error that names the file, the line, the key and the expected value.
//
// For a network without multicast, the file has the IPv4 address of each process
// instead, in the order of the ids:
//
//	proposers       ADDRESS:PORT ADDRESS:PORT ...  must be given
//	acceptors       ADDRESS:PORT ADDRESS:PORT ...  must be given
//	learners        ADDRESS:PORT ADDRESS:PORT ...  learned
//
// There is no line for the clients. The key acceptor_count must be given unless there are three acceptors.
// The cluster needs a name, from the key cluster or from the command line.
//
// Load reads a file, Parse reads from any reader, and Default returns the built-in configuration.
//
// # The cluster file of the list servers
//
// Each line contains one server: host:port, or host for port 5000. A host is a name
// or an IP address, IPv6 in brackets. Blank lines and everything after a # are
// ignored. A server's ID is its position among the servers, starting at 1. There
// are 1 to 63 servers, all different. An early form, {"nodes": ["host:port", ...]},
// is accepted too. LoadServers reads a file, ParseServers reads from any reader.
package config
