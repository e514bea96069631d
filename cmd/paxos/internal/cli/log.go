package cli

import (
	"fmt"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"paxos/internal/sys/logger"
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
	o := hclog.LoggerOptions{Name: name, Level: level, Output: cmd.ErrOrStderr(), JSONFormat: asJSON}
	if cmd.Annotations[queuesStderr] == "" {
		return hclog.New(&o), err
	}
	stderr, log := logger.NewOutput(o)
	cmd.SetErr(stderr)
	return log, err
}

// queuesStderr is the annotation that QueueStderr sets.
const queuesStderr = "queues-stderr"

// QueueStderr makes a server or role independent of the reader of its stderr, from its call of
// NewLogger on. Other commands write directly, which keeps stderr and stdout in order.
func QueueStderr(cmd *cobra.Command) {
	if cmd.Annotations == nil {
		cmd.Annotations = make(map[string]string)
	}
	cmd.Annotations[queuesStderr] = "true"
}

// FinishStderr waits for the queued lines of a command that has ended, up to a limit.
func FinishStderr(cmd *cobra.Command) {
	if stderr, ok := cmd.ErrOrStderr().(*logger.Output); ok {
		stderr.Finish()
	}
}
