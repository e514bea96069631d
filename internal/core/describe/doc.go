// Package describe writes messages as text: for the log at the level trace, and for transcripts.
package describe
