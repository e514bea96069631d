package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"paxos/internal/sys/system"
)

// permissionError is a permission error with its remedy. It does not imply that the store is damaged.
type permissionError struct{ error }

func (d permissionError) Unwrap() error { return d.error }

// Denied adds the remedy to an error of the store in dir that matches fs.ErrPermission. It
// returns other errors unchanged.
func Denied(err error, dir string) error {
	if !errors.Is(err, fs.ErrPermission) || errors.As(err, new(permissionError)) {
		return err
	}
	owner := ""
	if info, e := os.Stat(dir); e == nil {
		if uid, ok := system.Owner(info); ok {
			owner = fmt.Sprintf(" (user id %d)", uid)
		}
	}
	return permissionError{fmt.Errorf("%w: run this as the user to whom %s belongs%s", err, dir, owner)}
}
