// Package browser refuses requests that web pages of other sites send
// through a user's browser to a server on the user's host or network.
//
// A page can send requests to any address that its user can reach. It can also
// read the responses once its own host name resolves to that address (DNS
// rebinding). Servers without a token must therefore distinguish such requests
// from those of programs, which send none of the headers that this package checks.
package browser
