// Package response reads HTTP responses for clients that manage their own connections,
// and sends those that refuse a request.
package response
