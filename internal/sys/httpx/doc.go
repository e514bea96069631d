// Package httpx has the HTTP plumbing that list servers, engines, their clients and the tools share.
//
// response.go reads HTTP responses for clients that manage their own connections,
// and sends those that refuse a request.
//
// tokens.go checks the bearer tokens of clients and of peers.
//
// A token keeps out hosts that do not have it. It travels as it is, so only TLS protects it from
// a host that reads the traffic or takes the address of a member.
//
// A [BrowserGuard] refuses requests that web pages of other sites send
// through a user's browser to a server on the user's host or network.
//
// A page can send requests to any address that its user can reach. It can also
// read the responses once its own host name resolves to that address (DNS
// rebinding). Servers without a token must therefore distinguish such requests
// from those of programs, which send none of the headers that the guard checks.
//
// A [Limit] limits the connections of an HTTP server's clients, so
// that they exhaust neither the memory nor the file descriptors of the process.
// [Graceful] ends them when the server stops. [Encrypt] starts TLS on connections to peers.
//
// [RawConn] is the minimal HTTP/1.1 client of `paxos bench` and the comparison. It
// replaces http.Client, which costs more CPU time than the server that shares the machine.
package httpx
