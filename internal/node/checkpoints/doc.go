// Package checkpoints determines when a process writes its next checkpoint. Usually that is when enough was applied or
// logged. The parts of the machine that need one earlier request it from the [Schedule]. Package machine freezes the state.
package checkpoints
