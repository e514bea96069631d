// Package recovery repairs what a cluster cannot repair itself: it makes new stores from what is
// left of a list. docs/reference/recovery.md shows when to use each tool, and docs/reference/limits.md what it can lose.
//
// # New stores
//
// Every tool takes a list (from a backup, a stopped folder or a running server), makes a new
// store from it, and replaces the broken store with the new one. A new store has a new store
// id and no promise, round, vote or binding, since storage.Create has no parameters for them. It
// belongs either to a new cluster, or to a number of the old cluster that was never used. So
// it cannot vote on what the old store has forgotten (rules 2, 10 and 13): the members add it
// by a decided change, like any new member.
//
// # Plans
//
// A tool first reads, and makes a [Plan]: what it found, what it will do, and what will be
// lost. Nothing is changed until the plan's Do method is called. The caller (cmd/paxos)
// prints the plan and asks for consent.
//
// # Crashes
//
// A new store is made in a subfolder of the store's folder. When it is complete, it is moved into
// place step by step, according to a plan on disk ([Folder.Swap]). A crash in between leaves the
// old store, the new one, or a folder that no server starts on and that the next run of any tool
// completes. The previous store is kept unchanged in the folder "before-TIME".
//
// # Files
//
//   - plan.go: the plan that is printed; swap.go: the folder whose store is replaced;
//   - source.go: where lists come from; open.go and stopped.go: the list in a store;
//   - join.go: a new member of an existing cluster; found.go: the first member of a new one;
//   - founding.go: whether a list belongs to a cluster, or to another one with the same name;
//   - survivors.go: which store of a minority is used; votes.go: the votes above its list;
//   - image.go: stores of programs with a state machine, with an image in front of the list.
package recovery
