package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// helpWidth is the maximum length of a line in the tables of --help.
const helpWidth = 100

// WriteUsage writes what --help shows below the description of a command.
func WriteUsage(out io.Writer, cmd *cobra.Command) {
	fmt.Fprintf(out, "Usage:\n  %s\n", strings.Join(UsageLines(cmd), "\n  "))
	writeTable(out, "Commands", overview(cmd))
	if cmd.HasExample() {
		fmt.Fprintf(out, "\nExamples:\n%s\n", cmd.Example)
	}
	for _, list := range Subcommands(cmd) {
		rows := make([][2]string, len(list.Commands))
		for i, c := range list.Commands {
			rows[i] = [2]string{c.Name(), c.Short}
		}
		writeTable(out, list.Title, rows)
	}
	fmt.Fprintf(out, "\nFlags:\n%s", cmd.LocalFlags().FlagUsagesWrapped(helpWidth))
	var rows [][2]string
	for _, c := range ExitCodesOf(cmd) {
		rows = append(rows, [2]string{fmt.Sprint(c.Code), c.Meaning})
	}
	writeTable(out, "Exit codes", rows)
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(out, "\n'%s COMMAND --help' describes a command.\n", cmd.CommandPath())
	}
	if cmd.HasHelpSubCommands() {
		fmt.Fprintf(out, "'%s help TOPIC' shows a help topic.\n", cmd.CommandPath())
	}
}

// overview returns a row of names for each group of subcommands. Unlike the tables that describe them, it fits on the first screen.
func overview(cmd *cobra.Command) (rows [][2]string) {
	for _, list := range Subcommands(cmd)[:len(cmd.Groups())] {
		var names []string
		for _, c := range list.Commands {
			names = append(names, c.Name())
		}
		rows = append(rows, [2]string{list.Title, strings.Join(names, ", ")})
	}
	return rows
}

// UsageLines returns the ways to call a command.
func UsageLines(cmd *cobra.Command) (lines []string) {
	if len(OwnFlags(cmd)) > 0 || !cmd.HasAvailableSubCommands() {
		lines = append(lines, cmd.UseLine())
	}
	if cmd.HasAvailableSubCommands() {
		lines = append(lines, cmd.CommandPath()+" COMMAND")
	}
	return lines
}

// OwnFlags returns the flags of a command, without --help and hidden ones.
func OwnFlags(cmd *cobra.Command) (flags []*pflag.Flag) {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Name != "help" && !f.Hidden {
			flags = append(flags, f)
		}
	})
	return flags
}

// commandList is a part of a command's subcommands.
type commandList struct {
	Title    string
	Commands []*cobra.Command
}

// Subcommands returns the groups of a command's subcommands, and its help topics.
func Subcommands(cmd *cobra.Command) (lists []commandList) {
	add := func(title string, in func(*cobra.Command) bool) {
		if c := slices.DeleteFunc(slices.Clone(cmd.Commands()), func(c *cobra.Command) bool { return !in(c) }); len(c) > 0 {
			lists = append(lists, commandList{title, c})
		}
	}
	for _, g := range cmd.Groups() {
		add(g.Title, func(c *cobra.Command) bool { return c.GroupID == g.ID })
	}
	if len(lists) == 0 {
		add("Commands", (*cobra.Command).IsAvailableCommand)
	}
	add("Help topics", (*cobra.Command).IsAdditionalHelpTopicCommand)
	return lists
}

// writeTable writes rows of a name and its meaning, which is wrapped.
func writeTable(out io.Writer, title string, rows [][2]string) {
	if len(rows) == 0 {
		return
	}
	width := 0
	for _, r := range rows {
		width = max(width, len(r[0]))
	}
	fmt.Fprintf(out, "\n%s:\n", title)
	for _, r := range rows {
		for i, line := range wrap(r[1], helpWidth-width-4) {
			if i > 0 {
				r[0] = ""
			}
			fmt.Fprintf(out, "  %-*s  %s\n", width, r[0], line)
		}
	}
}

// wrap splits a text into lines of up to width characters.
func wrap(text string, width int) (lines []string) {
	line := ""
	for word := range strings.FieldsSeq(text) {
		switch {
		case line == "":
			line = word
		case len(line)+1+len(word) > width:
			lines, line = append(lines, line), word
		default:
			line += " " + word
		}
	}
	return append(lines, line)
}
