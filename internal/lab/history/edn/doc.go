// Package edn reads and writes EDN, the data notation of Clojure, in which
// Jepsen stores histories (https://github.com/edn-format/edn).
//
// The reader is safe for untrusted input: errors have line and column, the nesting depth is
// limited, and memory use is linear in the size of the input. It also accepts notations that
// Clojure prints but EDN lacks: ratios, ##Inf, ##NaN, and maps with a namespace (#:ns{...}).
//
// edn.go has the types and writes them; read.go reads them.
package edn
