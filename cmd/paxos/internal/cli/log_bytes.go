package cli

import (
	"errors"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/internal/node"
)

// LogBytes is the flag --log-bytes. It is 0 unless it was given.
type LogBytes int64

// Register adds the flag to cmd.
func (l *LogBytes) Register(cmd *cobra.Command) {
	cmd.Flags().Var(l, "log-bytes", "`SIZE` of the write-ahead log beyond which old values are compacted into the database, at least 32MiB "+
		"(also "+VariableOf("log-bytes")+"; default 1GiB, or a sixth of a small volume)")
}

// FromEnvironment is FlagsFromEnvironment for this flag.
func (l *LogBytes) FromEnvironment(cmd *cobra.Command) error {
	return FlagsFromEnvironment(cmd, func(f *pflag.Flag) bool { return f.Value == l })
}

func (l *LogBytes) Type() string   { return "size" }
func (l *LogBytes) String() string { return strconv.FormatInt(int64(*l), 10) }

// Set accepts the units of a SizeLimit.
func (l *LogBytes) Set(text string) error {
	var size SizeLimit
	if size.Set(text) != nil || size < node.MinLogBytes {
		return errors.New("want at least 32MiB, without a fraction, such as 1536MiB or 2GiB; omit it for the default")
	}
	*l = LogBytes(size)
	return nil
}
