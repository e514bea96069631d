// Package logs measures write-ahead logs alone, without replication: package wal and its peers.
// logs.go has the measurement, and systems.go the calls and settings of each one.
package logs
