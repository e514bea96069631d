// Command hashicorp runs a replica of hashicorp/raft, with raft-wal
// or raft-boltdb as its log. The leader generates the load.
package main
