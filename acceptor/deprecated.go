package acceptor

// ErrStranger is ErrStoreMismatch.
//
// Deprecated: use ErrStoreMismatch.
var ErrStranger = ErrStoreMismatch
