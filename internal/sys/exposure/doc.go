// Package exposure owns one rule: a process that other hosts can reach needs a secret, or the
// user's word that it may run without one. List servers, the engine and the multicast roles all ask it.
// Each caller knows what counts as its secret, and adds its own remedy to a refusal.
package exposure
