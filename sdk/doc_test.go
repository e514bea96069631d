// Package sdk has the clients of the list servers for other languages, in the folders
// python and javascript. They use only the HTTP API; docs/servers/clients.md describes them.
//
// Its tests run one table of scenarios against these clients and the Go client, with real servers:
//
//   - scenarios_test.go: the table;
//   - world_test.go: a cluster, its faults, and assertions;
//   - drivers_test.go: how a test calls a client in each language, with the programs in testdata.
//
// The folder thirdparty checks the servers with clients that this project does not maintain.
// The folder compare has the loads of `make compare-clients`.
package sdk
