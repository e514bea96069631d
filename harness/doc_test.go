// Package harness contains bash scripts and their tests, but no other Go code.
//
// paxos/ is the project directory: four role scripts, and role.sh, which they share.
// It can be copied or linked into any harness. The scripts next to this file are a
// copy of such a harness: run*.sh start real processes in the classic order and timing
// (the steps are in steps.sh), and check_all.sh checks the output of the learners.
//
// The tests of role.sh and of the runs replace the binary with a fake
// (fake_test.go), so that they test only the scripts. harness_test.go runs the real
// binary. harness_integration_test.go adds kills, and packet loss in its own network namespaces.
//
// docs/course/harness.md is the manual.
package harness
