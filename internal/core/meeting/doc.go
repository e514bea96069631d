// Package meeting decides what two processes, or two stores, are to each other. An equal cluster id does not
// show that they have the same list: a founder that starts on an empty folder founds a second cluster with that
// id. So each side presents a [Card], and [Meet] is the only judge of two cards. Invariants:
//
//  1. What a card does not state counts neither for nor against its owner. Release 0.4 states little.
//  2. Another cluster stops only a process that has nothing to lose, or a lone founder in its member's place.
//  3. A process judges only itself to be an older copy, because the other card may have been delayed.
package meeting
