//go:build !linux

package torture

import (
	"errors"
	"os"
	"syscall"
)

var errNoLoops = errors.New("it needs Linux, for its loop devices")

func loopsPossible() error           { return errNoLoops }
func kernelLacks(string) bool        { return true }
func (*loop) attach(string) error    { return errNoLoops }
func (*loop) shutDown(string) error  { return errNoLoops }
func (*loop) reportsAlignment() bool { return false }
func ownGroup() *syscall.SysProcAttr { return nil }
func syncFileSystem(*os.File) error  { return errNoLoops }
func extend(*os.File, int64) error   { return errors.ErrUnsupported }
