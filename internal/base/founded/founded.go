package founded

import "paxos/protocol"

// Of returns the founding that x belongs to, or 0 if x does not know it.
func Of(x any) protocol.FoundingID {
	if f, ok := x.(interface{ Founding() protocol.FoundingID }); ok {
		return f.Founding()
	}
	return 0
}
