//go:build !linux

package process

import (
	"errors"
	"os/exec"
)

var errNamespaces = errors.New("it needs Linux, for its namespaces")

// Namespaces returns an error: only Linux has namespaces.
func Namespaces() error { return errNamespaces }

// Isolate returns an error, like [Namespaces].
func Isolate(*exec.Cmd) error { return errNamespaces }

func hideDirectIO() error { return errors.ErrUnsupported }

// EnterNetwork returns an error, like [Namespaces].
func EnterNetwork(string) error { return errNamespaces }
