// Package connections limits the connections of an HTTP server's clients, so
// that they exhaust neither the memory nor the file descriptors of the process.
// It also ends them gracefully when the server stops, and starts TLS on connections to peers.
// DialBack is here so that the engine can pass it to the transports without making it public.
package connections
