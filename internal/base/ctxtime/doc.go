// Package ctxtime has a sleep that a context can end.
package ctxtime
