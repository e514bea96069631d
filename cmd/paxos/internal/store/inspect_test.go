package store

import (
	"bufio"
	"context"
	"io"
	"testing"

	"github.com/spf13/cobra"
)

func TestAnInspectionThatIsInterruptedInItsLastLinesFails(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	l := &inspection{cmd: new(cobra.Command), out: bufio.NewWriter(io.Discard)}
	l.cmd.SetContext(ctx)
	interrupt()
	l.text("the last line\n")
	if l.end(nil) == nil {
		t.Error("a line is missing, but there is no error")
	}
}
