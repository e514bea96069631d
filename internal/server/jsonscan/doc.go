// Package jsonscan parses the few forms of JSON in the requests and responses of list servers.
//
// It replaces encoding/json for two reasons. A server must reject unknown and duplicate fields,
// and must not copy values. For a client, encoding/json takes almost four times as long for the
// response to a batch, which is 3 % of the CPU time of an append.
package jsonscan
