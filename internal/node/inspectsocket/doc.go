// Package inspectsocket lets other processes of the same user read the store of a running
// process (package inspect). A client that connects to the socket in the data folder receives
// the current state of the store's files, and the store does not change what that state refers
// to until the connection ends. The event loop is not involved.
package inspectsocket
