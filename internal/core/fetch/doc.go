// Package fetch transfers the state of a list between peers: the head, its chunks,
// and the image of a state machine that covers the start of the list.
//
// [Fetcher] is the receiving side and [Pieces] the sending side. Both are pure.
package fetch
