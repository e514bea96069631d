// Package args parses the arguments of commands in transcripts, and prints their results. Only tests use it.
package args
