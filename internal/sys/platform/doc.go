// Package platform is where a node meets its network and its volume.
//
// A node asks [Of] for the platform of its folder. That is [OS], unless a test has mounted a
// simulated one on a folder above it (package testbed). A node cannot tell the two apart, so it takes
// the same steps on both. A client has no folder, and gets its platform from its caller.
// File names, folders and locks are always those of the file system.
//
// exposure.go owns one rule: a process that other hosts can reach needs a secret, or the
// user's word that it may run without one. List servers, the engine and the multicast roles all ask it.
// Each caller knows what counts as its secret, and adds its own remedy to a refusal.
package platform
