package server

// headerFounding is like headerCluster, with the id of the cluster's founding. A server that does not know it sends none.
const headerFounding = "Paxos-Founding"

// founding returns the value of headerFounding, or nil.
func (s *Server) founding() []string {
	if known := s.foundingValue.Load(); known != nil {
		return *known
	}
	id := s.engine.Founding()
	if id == 0 {
		return nil
	}
	value := []string{id.String()}
	s.foundingValue.Store(&value)
	return value
}

// nameFounding adds the founding to the response, if it is known.
func (x *exchange) nameFounding() {
	if founding := x.s.founding(); founding != nil {
		x.w.Header()[headerFounding] = founding
	}
}

// missedFounding reports whether the founding became known after the headers of a watch were set. Such a watch must
// end before its next value, so that the client reconnects: without the id, its cursors would fit a later cluster of this name.
func (x *exchange) missedFounding() bool {
	return x.w.Header()[headerFounding] == nil && x.s.founding() != nil
}

// checkFounding returns an error unless this server is known to belong to the founding that a client expects, if any.
func (s *Server) checkFounding(expected string) error {
	switch own := s.founding(); {
	case expected == "":
	case own == nil:
		return unavailable("this server does not know yet whether it belongs to founding %.20q; try another one", expected)
	case own[0] != expected:
		return otherCluster("founding", own[0], expected)
	}
	return nil
}
