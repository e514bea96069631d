package cli

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
)

// NewMan returns the command "man".
func NewMan() *cobra.Command {
	return &cobra.Command{
		Use:   "man DIR",
		Short: "Write manual pages",
		Long: `Write manual pages.

DIR gets one page for each command, with the text of its --help. It is created if it is
missing.`,
		Example:     "  paxos man ~/.local/share/man/man1",
		Annotations: ExitsTo(ExitUsage),
		Args:        cobra.ExactArgs(1),
		RunE: Action(func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			return writeManual(cmd.Root(), args[0])
		}),
	}
}

// writeManual writes the pages of a command and its subcommands. Package cobra/doc would need
// three more modules, join the lines of tables, and leave out the exit codes.
func writeManual(cmd *cobra.Command, dir string) error {
	name := strings.ReplaceAll(cmd.CommandPath(), " ", "-")
	if err := os.WriteFile(filepath.Join(dir, name+".1"), []byte(manualPage(cmd, name)), 0o644); err != nil {
		return err
	}
	for _, c := range cmd.Commands() {
		if !c.IsAvailableCommand() { // a help topic
			continue
		}
		if err := writeManual(c, dir); err != nil {
			return err
		}
	}
	return nil
}

// usageTitle matches a title that WriteUsage writes.
var usageTitle = regexp.MustCompile(`(?m)^[A-Z][a-z ]+:$`)

func manualPage(cmd *cobra.Command, name string) string {
	cmd.InitDefaultHelpFlag()
	var usage strings.Builder
	WriteUsage(&usage, cmd)
	sections := usageTitle.ReplaceAllStringFunc(roff(usage.String()), func(title string) string {
		return ".SH " + strings.ToUpper(strings.TrimSuffix(title, ":"))
	})
	return ".TH " + strings.ToUpper(name) + " 1\n" +
		".SH NAME\n" + roff(name+" - "+cmd.Short) +
		".SH DESCRIPTION\n" + roff(cmp.Or(cmd.Long, cmd.Short)) + sections
}

// roffEscapes keep man from replacing characters by typographic ones, and from taking a dot at the
// beginning of a line for a request.
var roffEscapes = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`, "\n.", "\n\\&.")

// roff converts a help text. Its paragraphs are filled; indented lines stay as they are.
func roff(text string) string {
	const fill, keep = ".fi\n", ".nf\n"
	var out strings.Builder
	mode := fill
	for line := range strings.SplitSeq(roffEscapes.Replace(strings.TrimSpace(text)), "\n") {
		wanted := fill
		if strings.HasPrefix(line, " ") {
			wanted = keep
		}
		if line != "" && wanted != mode {
			mode = wanted
			out.WriteString(mode)
		}
		out.WriteString(line + "\n")
	}
	return out.String() + fill
}
