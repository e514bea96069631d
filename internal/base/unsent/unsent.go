package unsent

import "errors"

// errMark is found with errors.Is, which passes through more of the project's errors than errors.As does.
var errMark = errors.New("not sent")

type marked struct{ error }

func (m marked) Unwrap() []error { return []error{m.error, errMark} }

// Mark returns err with the mark. Its text stays the same.
func Mark(err error) error { return marked{err} }

// Is reports whether err, or an error that it wraps, has the mark.
func Is(err error) bool { return errors.Is(err, errMark) }
