// Package control has the messages without a type of their own on the wire.
//
// Each is encoded as a protocol.Message with a special argument. Only encoding.go knows these encodings, which released
// builds rely on. Senders call Encode, and receivers [Decode]. A new message gets a type of its own in package protocol.
package control
