// Package unsent marks the error of a request that has not left its process.
//
// The outcome of some errors is unknown because an earlier copy of the request may have taken
// effect. With this mark, a client that has sent no earlier copy knows that nothing was done.
package unsent
