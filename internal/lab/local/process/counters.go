//go:build soak

package process

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/coverage"
	"time"
)

func init() {
	dir := os.Getenv("GOCOVERDIR")
	if dir == "" {
		return
	}
	own := filepath.Join(dir, fmt.Sprintf("covcounters.*.%d.*", os.Getpid()))
	go func() {
		for range time.Tick(250 * time.Millisecond) {
			earlier, _ := filepath.Glob(own) // after an error they only take space
			if err := coverage.WriteCountersDir(dir); err != nil {
				fmt.Fprintln(os.Stderr, "write coverage counters:", err)
				return
			}
			for _, file := range earlier {
				os.Remove(file)
			}
		}
	}()
}
