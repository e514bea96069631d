package engine

// Hold keeps the chunks of all later Views readable, even if the list is trimmed, until release is called.
func (l List) Hold() (release func()) {
	if !l.hasJoined() {
		return func() {}
	}
	return l.node.HoldImage().Release
}
