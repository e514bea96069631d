// Package play shows a cluster at work to people: it turns what happens on a simulated stage
// (package sim) into frames, each with a sentence and the majorities that matter.
// The page in internal/sys/httpx/page draws them, and internal/lab/play/wasm connects the two in a browser.
//
// A run is determined by its Setup: the seed, the number of servers, and the actions that people took.
package play
