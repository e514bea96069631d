package storage

import "math"

// Excess is FirstExcess without a limit.
//
// Deprecated: use FirstExcess.
func (s *Store) Excess() []uint64 { return s.FirstExcess(math.MaxInt) }
