//go:build js && wasm

// Command wasm is package play in a browser: the functions of play.Player as methods of the
// global object paxos, from JSON to JSON.
package main
