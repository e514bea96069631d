// Package control has the messages that must reach processes of every version.
//
// A process drops a message of an unknown type, and then looks like one that is down. So these messages have no
// type of their own on the wire: each is encoded as a protocol.Message to which earlier releases react in a
// suitable way. Only compat.go knows these encodings. Senders call Encode, and receivers [Decode].
package control
