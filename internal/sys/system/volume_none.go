//go:build !linux && !darwin && !freebsd

package system

import "errors"

// StatVolume returns an error on this system.
func StatVolume(string) (Volume, error) { return Volume{}, errors.ErrUnsupported }
