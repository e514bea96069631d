package frontend

import "errors"

// errUnsent is found with errors.Is, which passes through more of the project's errors than errors.As does.
var errUnsent = errors.New("not sent")

type unsentError struct{ error }

func (m unsentError) Unwrap() []error { return []error{m.error, errUnsent} }

// markUnsent returns err with the mark. Its text stays the same.
func markUnsent(err error) error { return unsentError{err} }

// IsUnsent reports whether err, or an error that it wraps, has the mark.
func IsUnsent(err error) bool { return errors.Is(err, errUnsent) }
