// Package control has the messages without a type of their own on the wire.
//
// Each is encoded as a protocol.Message with a special argument. Only encoding.go knows these encodings, which released
// builds rely on. Senders call Encode, and receivers [Decode]. A new message gets a type of its own in package protocol.
//
// # Versions
//
// A [Version] numbers the releases by what their processes understand. A cluster must not
// begin to use a [Feature] unless all members permit it. The invariants are:
//
//  1. The first command of a [Feature] is submitted only if the last [VersionReport] of every member permits it.
//  2. A process that has reported a version below [OldestVersion] since it was last connected gets no answer when it asks for
//     decisions or promises. Its votes count. A report from before, or the lack of one, is no reason for that.
//
// Package internal/node/features collects the reports, and enforces both.
package control
