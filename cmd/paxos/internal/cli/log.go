package cli

import (
	"fmt"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"
)

// RegisterLog adds the flags that NewLogger reads.
func RegisterLog(cmd *cobra.Command, usual string) {
	cmd.Flags().String("log-level", "", "log `LEVEL`: trace, debug, info, warn, error or off (also "+EnvLogLevel+"; default "+usual+")")
	cmd.Flags().Bool("log-json", false, "log in JSON, one object per line")
}

// NewLogger returns a logger to stderr. The level is that of --log-level, else
// that of the environment, else usual.
func NewLogger(cmd *cobra.Command, name, usual string) (hclog.Logger, error) {
	text := FlagOrEnv(cmd, "log-level", EnvLogLevel, usual)
	level := hclog.LevelFromString(text)
	if level == hclog.NoLevel {
		return nil, fmt.Errorf("log level %q: want trace, debug, info, warn, error or off (--log-level, %s)", strings.TrimSpace(text), EnvLogLevel)
	}
	asJSON, err := cmd.Flags().GetBool("log-json")
	return hclog.New(&hclog.LoggerOptions{Name: name, Level: level, Output: cmd.ErrOrStderr(), JSONFormat: asJSON}), err
}
