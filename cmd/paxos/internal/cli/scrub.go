package cli

import (
	"errors"
	"time"

	"github.com/spf13/cobra"
)

// ScrubFlag is --scrub-interval, which all processes with a store have.
type ScrubFlag struct{ interval time.Duration }

// Register adds the flag to cmd.
func (f *ScrubFlag) Register(cmd *cobra.Command) {
	f.interval = time.Hour
	cmd.Flags().Var(f, "scrub-interval", "`PAUSE` between two passes that read the store to find damage; 0: never")
}

// Option returns the value for Options.ScrubInterval, where 0 means the default.
func (f *ScrubFlag) Option() time.Duration {
	if f.interval == 0 {
		return -1
	}
	return f.interval
}

// Set implements pflag.Value.
func (f *ScrubFlag) Set(text string) (err error) {
	if f.interval, err = time.ParseDuration(text); err != nil || f.interval < 0 {
		return errors.New("want a duration with a unit, such as 30m or 24h, or 0")
	}
	return nil
}

func (f *ScrubFlag) String() string { return f.interval.String() }

// Type implements pflag.Value.
func (f *ScrubFlag) Type() string { return "duration" }
