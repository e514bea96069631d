package cli

import (
	"errors"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"paxos/protocol"
)

// Register adds the flag to cmd. The note is appended to its description.
func (m *MaxValue) Register(cmd *cobra.Command, note string) {
	*m = protocol.MaxPayload
	cmd.Flags().Var(m, "max-value", "maximum `SIZE` of a value as JSON text, up to 8MiB"+note)
}

func (m *MaxValue) Type() string   { return "size" }
func (m *MaxValue) String() string { return strconv.Itoa(int(*m)) }

// Set accepts bytes, KiB and MiB.
func (m *MaxValue) Set(text string) error {
	unit := strings.TrimLeft(text, "0123456789")
	n, err := strconv.ParseInt(strings.TrimSuffix(text, unit), 10, 32)
	n *= map[string]int64{"": 1, "kib": 1 << 10, "mib": 1 << 20}[strings.ToLower(strings.TrimSpace(unit))]
	if err != nil || n < protocol.MaxPayload || n > protocol.MaxLarge {
		return errors.New("want 16KiB to 8MiB, such as 100000, 512KiB or 8MiB")
	}
	*m = MaxValue(n)
	return nil
}

// MaxValue is the flag --max-value, in bytes.
type MaxValue int
