// Package transcript writes messages as text: for the trace of the simulator,
// and for the transcripts that test the cores.
package transcript
