// Package fetch transfers the state of a list between peers: the head, its chunks,
// and the image of a state machine that covers the start of the list.
//
// [Fetcher] is the receiving side and [Pieces], with a [HeadCache] and a [PartCache], the sending side. All are pure.
package fetch
