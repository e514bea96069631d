package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"paxos/server/value"
)

// ValueFormat is the flag --format of the commands that print the values of list servers.
type ValueFormat struct {
	// Text is set if strings are printed as the lines that 'paxos import --format text' took.
	Text bool
}

// Register adds the flag and its help to cmd, and sets cmd.PreRunE to check it.
// indexFlag names the flag that puts each value into a JSON object, which excludes text.
func (f *ValueFormat) Register(cmd *cobra.Command, indexFlag string) {
	cmd.Long += `

With --format text, a string is printed without quotes and escapes, so the lines of
'paxos import --format text' come back as they were, each ending in LF. Other values, and
strings that contain an LF or end in a CR, stay JSON. So the text does not show whether 7 was
a string; use JSON to copy a list.`
	format := cmd.Flags().String("format", "json", "`FORMAT` of the values: json, or text for strings without quotes")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		f.Text = *format == "text"
		switch {
		case f.Text && cmd.Flag(indexFlag).Value.String() == "true":
			return fmt.Errorf("--format text has no place for indexes; omit --%s or --format", indexFlag)
		case !f.Text && *format != "json":
			return fmt.Errorf("--format %q: want json or text", *format)
		}
		return nil
	}
}

// Line returns the line for the payload of an entry, without its end.
func (f *ValueFormat) Line(payload []byte) []byte {
	if !f.Text {
		return payload
	}
	v, err := value.FromPayload(payload)
	if err != nil {
		return payload
	}
	return f.AppendLine(nil, v)
}

// AppendLine appends the line for a value to b, without its end.
func (f *ValueFormat) AppendLine(b []byte, v value.Value) []byte {
	if f.Text {
		// Import keeps a CR within a line, as from a progress bar. One at the end would pass for a part of CR LF.
		if text, ok := v.Text(); ok && !strings.Contains(text, "\n") && !strings.HasSuffix(text, "\r") {
			return append(b, text...)
		}
	}
	return append(b, v.String()...)
}
