// Command planted shows that the simulator finds bugs. It plants bugs into the production code,
// one at a time, and counts the seeds that it takes until a check of the simulator fails.
//
// A bug is a line of production code and its replacement (bugs.txt), which disables a safety rule
// or skips a step of recovery. No source file has these bugs. overlay.go writes copies of the files
// that have both variants of each line, `go build -overlay` builds this command from the copies,
// and the environment variable PAXOS_PLANTED selects a bug. So one build has all bugs, and each run
// has at most one.
//
//	go run ./internal/lab/sim/planted                        search for all bugs with seeds 1 to 10000
//	go run ./internal/lab/sim/planted -only NAME,...         search for some of them
//	go run ./internal/lab/sim/planted -check                 run each bug with the seed in the table, as CI does
//	go run ./internal/lab/sim/planted -build FILE            build the program paxos with all bugs
//	PAXOS_PLANTED=NAME FILE sim --seed 7        run it with one bug
//	go run ./internal/lab/sim/planted -torture               search for the bugs of torture.txt
//
// main.go has the flags and the parser of bugs.txt; hunt.go runs the seeds and writes the table.
// torture.go does the same with `paxos torture`, for the bugs that need real processes.
package main
