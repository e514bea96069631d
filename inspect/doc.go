// Package inspect reads a node's data folder without changing it: it takes no lock,
// truncates no file and writes nothing. The node may be stopped or running, and the
// store may be damaged: the package returns what can be read, and reports the file and
// offset of what cannot.
//
// # Use
//
//	folder, err := inspect.Open(dir, inspect.Options{Report: report})
//	defer folder.Close()
//	state := folder.State()                      // promise, round, bindings, applied, ...
//	err = folder.Votes(visit)                    // and Decided, Entries, Sessions, Log
//	summary, err := folder.Verify(ctx, report)   // reads everything
//
// [Summarize], [Diff], [Explain], [Find] and [ReadHistory] read the folders of several nodes together.
//
// Each problem is a [Finding]. All methods except Verify pass findings to Options.Report
// and continue. They return only errors of visit, and errors after which they cannot
// continue.
//
// A change of the store is never a Finding. A list continues in a new view of the files, and a summary
// starts again. If that is not possible, the error matches list.ErrTrimmed or [ErrChanged].
//
// # Implementation
//
// The log is read by the code that recovers it (wal.Check, wal.Inspect). The database is
// read by a separate reader of bbolt's pages (internal/folder/pages), because bbolt would
// wait for its lock and panic on damage. The values are checked by the same code of
// packages storage, list and protocol that the node uses.
//
// docs/reference/inspect.md describes the commands and the checks. view.go has the rule that decides whether what was read counts.
package inspect
