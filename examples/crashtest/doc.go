// Package crashtest has two crash-restart tests to copy into your own module. Each file works by itself:
//
//   - kill_test.go kills real list servers under load, and restarts them;
//   - power_test.go runs acceptor, proposer, learner, storage and wal in memory, and cuts the power at every write.
//
// docs/start/crash-tests.md has the steps. proofs_test.go is not for copying: it shows that both tests can fail.
package crashtest
