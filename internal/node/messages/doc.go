// Package messages converts the datagrams of a transport to messages, and back.
package messages
