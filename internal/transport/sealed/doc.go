// Package sealed authenticates the datagrams of another transport with a key shared by all
// processes of a cluster, so that only processes with the key can participate.
//
// Start with Wrap. It returns a transport that seals sent datagrams and verifies received ones.
// Datagrams that fail verification are dropped and counted (rule 11).
//
//   - trailer.go: the 32 bytes that follow each payload;
//   - key.go: the key file and the keys derived from it;
//   - seal.go: the sender, which never reuses a nonce;
//   - open.go: the receiver and its checks;
//   - senders.go, window.go: the receiver's state for detecting replays;
//   - transport.go: the wrapped transport.
//
// # Guarantees
//
// Every received datagram was sent by a process with the key, to this group of this cluster, at
// most Tolerance ago by the clocks of the two hosts. It is unaltered and is received once. As
// with any transport, datagrams may be lost, delayed or reordered. The content is not
// encrypted. Processes with the key are not authenticated individually, so a process with the
// key can impersonate another one.
//
// # Implementation
//
// Each datagram ends with an AES-256-GMAC of everything before it, which is AES-GCM
// without encrypted data. Each process chooses a random sender ID and derives its own AES
// key from the key file, the cluster and the sender ID with HKDF-SHA256. Group, time and
// number of a datagram form the nonce.
//
// GMAC is used instead of HMAC, which needs no nonces, because it is 4 times as fast for
// large datagrams.
//
// # Nonces
//
// GMAC is broken if one key tags two datagrams with the same nonce.
//
//   - Within a process, the number of each group only increases. Before it reaches 2^32, the
//     process draws a new sender ID, and so a new key. This does not rely on the clock.
//   - Two processes would have to draw the same 64-bit ID, and send the same number to the same
//     group in the same second. After 2^20 starts with one key file, the probability that any two
//     IDs are equal is 2^-25.
//   - A virtual machine restored from a snapshot continues with used IDs and numbers. Its nonces
//     differ only in the time, so the roles must be restarted.
//
// A sender's key tags at most 2^34 datagrams. A forged tag is accepted with a probability below
// 2^-115.
//
// # Replays
//
// The tag is checked first, and nothing is remembered of a datagram that fails. Its time must be
// within the tolerance, and its number new in the window of its sender and group. A sender is
// forgotten only when its newest datagram is older than the tolerance. If the table of senders is
// full, new ones must wait: each start of a process takes a place, so at most about 17 clients can
// start per second with the default tolerance.
//
// docs/servers/security.md explains what attacks remain possible, and how to deploy a key.
package sealed
