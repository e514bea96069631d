// Package judge checks whether a history (package history) is linearizable. If it is not, judge
// finds the shortest part of the history that proves it.
//
// Files:
//
//   - check.go: Check, the choice of a model, and the operations on each key;
//   - verdict.go: the result; witness.go: how a history is shortened;
//   - list.go: operations on a list, and the positions that no answer contains;
//   - linearize.go: the two judges of lists;
//   - register.go: registers, which are judged with or without a search;
//   - serializable.go: transactions on several keys; elle.go: transactions in Elle's format;
//   - roles.go: the additional guarantees of the multicast roles.
//
// # Two judges
//
// linearize.go checks long histories with porcupine, in windows, and with a second judge that
// needs no search. Both need the position of each append in the list. list.go infers the positions
// in histories that do not contain them, and register.go does the same for registers (Gibbons and
// Korach, "Testing shared memories", 1997). So any history becomes one of lists with positions,
// and both judges check it. Only a register with a compare and set, or with a value that was
// written twice, is checked by porcupine alone.
//
// # The shortest witness
//
// A part of a history proves something only if the omitted operations cannot explain it: if a list
// of 5 entries was read and their appends are omitted, that is not a contradiction. So an operation
// is not removed but made weak: a weak append may take effect at any time, or never, and a weak
// read is dropped. A history with a weaker operation allows more, never less. The witness is a set
// of operations that contradict each other even if all others are weak, and none of which can be
// made weak, too. It usually has two or three operations.
package judge
