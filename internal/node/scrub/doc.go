// Package scrub reads a store in the background, so that damage is found and repaired while other
// copies are still intact. A pass reads the checkpoint with the log after it, the images, and all chunks.
//
// The scrubber only reads: the store reports the damage that it meets (storage.Options.OnDamage).
package scrub
