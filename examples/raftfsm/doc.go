// Package raftfsm runs an unchanged FSM of hashicorp/raft on package engine. Programs copy adapter.go
// (docs/library/from-raft.md). It is a module of its own, so that the main one does not depend on hashicorp/raft.
package raftfsm
