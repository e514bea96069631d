package founded

import "paxos/protocol"

// Reporter is what Of asks for. Each of our own types that reaches Of asserts that it is
// a Reporter: a wrapper without the method would silently turn off the checks of the founding.
type Reporter interface {
	Founding() protocol.FoundingID
}

// Of returns the founding that x belongs to, or 0 if x does not know it.
func Of(x any) protocol.FoundingID {
	if f, ok := x.(Reporter); ok {
		return f.Founding()
	}
	return 0
}
