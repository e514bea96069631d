// Package udp sends batches of datagrams for packages multicast and unicast.
package udp
