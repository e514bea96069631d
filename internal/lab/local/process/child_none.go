//go:build !unix

package process

import (
	"errors"
	"syscall"
)

const signalStop, signalContinue = syscall.Signal(-1), syscall.Signal(-1) // refused by Process.Signal

// attributes returns an error: no cluster runs on this system.
func (s Spec) attributes() (*syscall.SysProcAttr, error) { return nil, errors.ErrUnsupported }

func waitStopped(int) error { return errors.ErrUnsupported }
