package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// ExplainArguments makes cmd answer a wrong number of arguments with its usage, and an unknown subcommand with similar ones.
func ExplainArguments(cmd *cobra.Command) {
	check := cmd.Args
	if check == nil || cmd.ValidArgs != nil { // cobra explains a choice of words itself
		return
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		switch err := check(cmd, args); {
		case err == nil:
			return nil
		case errors.Is(err, fs.ErrNotExist):
			return fmt.Errorf("no such folder, and %w", unknownCommand(cmd, args[0]))
		case cmd.HasSubCommands():
			return unknownCommand(cmd, args[0])
		}
		for n, arg := range slices.Backward(args) {
			if check(cmd, args[:n]) == nil {
				return fmt.Errorf("unexpected argument %q; usage: %s", arg, cmd.UseLine())
			}
		}
		return fmt.Errorf("missing argument; usage: %s", cmd.UseLine())
	}
}

// foreignCommands are hints for the names that other systems give their commands. A similar
// spelling would mislead: the closest name to "tail" is "trim", which deletes values.
var foreignCommands = map[string]string{
	"tail":     "'paxos list FILE --last 10 --follow' prints the last values, and then new ones",
	"dump":     "'paxos export SOURCE' prints the list, and 'paxos inspect wal DIR' the records of a log",
	"snapshot": "'paxos backup SOURCE FILE' saves the list to a file; members take their own snapshots without being asked",
	"compact":  "the log is compacted without being asked; 'paxos retention FILE --bytes SIZE' and 'paxos trim FILE --before N' bound the list by deleting its oldest values",
}

// unknownCommand returns the error for a word that is not a subcommand of cmd. It suggests
// subcommands with a similar name, and commands of that name one level further down.
func unknownCommand(cmd *cobra.Command, word string) error {
	if hint, known := foreignCommands[strings.ToLower(word)]; known && !cmd.HasParent() {
		return fmt.Errorf("unknown command %q; %s", word, hint)
	}
	var names, nested []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
		if slices.ContainsFunc(c.Commands(), func(below *cobra.Command) bool { return below.Name() == word }) {
			nested = append(nested, c.Name()+" "+word)
		}
	}
	hint := didYouMean(cmd.CommandPath()+" ", append(similar(word, names), nested...))
	if hint == "" && cmd.HasParent() {
		hint = "; the commands are: " + strings.Join(names, ", ")
	}
	return fmt.Errorf("unknown command %q%s", word, hint)
}

// parsing matches strconv's prefix in the error of a flag, which already names the flag and its argument.
var parsing = regexp.MustCompile(`strconv\.\w+: parsing ".*": `)

// ExplainFlagError rewords an error from parsing the flags of cmd.
func ExplainFlagError(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return errors.New(parsing.ReplaceAllString(err.Error(), ""))
	}
	if cmd.HasSubCommands() {
		// Flags are parsed first, but in "aceptor --id 1" the mistake is the command.
		if err := cmd.ValidateArgs(cmd.Flags().Args()); err != nil {
			return err
		}
	}
	word := unknown.GetSpecifiedName()
	if letters := unknown.GetSpecifiedShortnames(); letters != "" { // one dash, as in -config
		word, _, _ = strings.Cut(letters, "=")
	}
	var names []string
	for _, f := range OwnFlags(cmd) {
		names = append(names, f.Name)
	}
	return fmt.Errorf("%w%s", err, cmp.Or(didYouMean("--", similar(word, names)), "; usage: "+cmd.UseLine()))
}

// similar returns the names that begin with word, or else are closest to it, within two typing mistakes.
func similar(word string, names []string) []string {
	var all cobra.Command // cobra offers its measure of distance only for commands
	for _, name := range names {
		all.AddCommand(&cobra.Command{Use: name, Run: func(*cobra.Command, []string) {}})
	}
	for mistakes := range min(3, len(word)) {
		all.SuggestionsMinimumDistance = mistakes
		if found := all.SuggestionsFor(word); len(found) > 0 {
			return found
		}
	}
	return nil
}

// didYouMean returns the end of an error that suggests names, each after a prefix. It is empty without names.
func didYouMean(prefix string, names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "; did you mean '" + prefix + strings.Join(names, "' or '"+prefix) + "'?"
}
