// Package catchup answers peers that are behind: with parts of a checkpoint,
// or with decisions that are only in the log. It also defines the trailer
// of a checkpoint's head, which describes the images of a state machine.
package catchup
