// Package history records the operations of concurrent clients on a cluster, in
// the format of Jepsen's histories.
//
// The files:
//
//   - history.go: operations, how their starts and ends are paired, and the recorder of a run;
//   - checker.go: the interface of all checkers, and the one for histories with a known order;
//   - batches.go: the checker of atomic and conditional appends;
//   - edn.go: reads and writes history.edn, with one map per line, and reads
//     histories from other tools; package edn implements the notation.
//
// # Format
//
// A process does one operation at a time. It invokes an operation, which then ends with one of
// three types: ok, it was done, and the value is the answer; fail, it was not done and never
// will be; info, the outcome is unknown: it may take effect at any later time, or never. After
// an info the process is retired, because its operation may still be pending, and its client
// continues under a new process number. An operation without an end counts as info.
//
// # Values
//
// All appended values of a history are different, so each value identifies its append.
//
//	:f      :invoke          :ok
//	append  the value        {:appended-value v :new-state [...]}   the complete list
//	                         {:appended-value v :index i}           the value's index, from 0
//	                         {:appended-value v :index i :hash h}   and a hash of the list up to it
//	                         the value                              an acknowledgement only
//	read    nil              [...]                                  the complete list
//	                         {:length n}                            the length of the list
//	                         {:length n :hash h}                    and a hash of the list
//	                         {:index i :value v :length n}          one entry; no :value if absent
//	                         the value, or :absent                  the value of a register
//	write   the value        the value; :absent deletes the register's value
//	cas     [old new]        [old new]
//
// The values of an atomic batch are appended by one process each. The start of the first append also has
// :batch [v ...], and :if-length n if there is a condition. A failed condition reports a length, so it counts as a read.
//
// In a history of several registers, each with its own key, all values are [key
// value], and those of a compare-and-set are [key [old new]]. Histories from
// other tools may have nil instead of :absent.
//
// A complete list in every answer takes quadratic space: with 10,000 appends, 50
// million numbers. To avoid that, record the length and hash of the list instead
// (func Whole). For package judge the hash is as good as the list if at least
// one operation, such as the last read, was answered with the list itself.
// Otherwise the order of the values is unknown, and so is the verdict. The hash is
// that of [HashOf], written as a string of 16 hexadecimal digits.
package history
