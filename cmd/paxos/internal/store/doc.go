// Package store has the commands that work on what a cluster has stored: inspect, backup and export
// read it; import, restore, repair and member move write stores; trim and retention drop the front
// of the list.
//
// A command that may lose data prints a plan and asks for confirmation (plan.go). source.go opens
// the SOURCE of backup and export, and front.go holds what trim and retention share.
package store
