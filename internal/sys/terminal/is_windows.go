package terminal

import (
	"os"

	"golang.org/x/sys/windows"
)

// isTerminal also makes the console interpret escape codes, which it does not do by default.
func isTerminal(f *os.File) bool {
	var mode uint32
	console := windows.Handle(f.Fd())
	if windows.GetConsoleMode(console, &mode) != nil {
		return false
	}
	return windows.SetConsoleMode(console, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) == nil
}
