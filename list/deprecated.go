package list

// Recycle does nothing.
//
// Deprecated: a State has no buffers of its own that could be used again.
func (s *State) Recycle([]Chunk) {}
