// Package names looks up host names for callers that cannot wait long, but try again.
//
// If the first of two name servers is silent, each lookup takes 5 s. An attempt to connect has less
// time, so that it soon leaves a dead host, whose name may hang, too. So a lookup
// continues after its attempt has ended, and its answer serves the next attempts.
package names
