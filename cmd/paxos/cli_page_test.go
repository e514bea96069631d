package main

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/cmd/paxos/internal/cli"
)

var update = flag.Bool("update", false, "write docs/reference/cli.md and the table in docs/reference/metrics.md")

// docs/reference/cli.md has the texts of all --help.
func TestCommandLinePageIsUpToDate(t *testing.T) {
	const path = "../../docs/reference/cli.md"
	page := commandLinePage()
	if *update {
		ok(t, os.WriteFile(path, []byte(page), 0o644))
	}
	if now, err := os.ReadFile(path); err != nil || string(now) != page {
		t.Errorf("docs/reference/cli.md differs from the texts of --help (%v); write it with: make cli-page", err)
	}
}

func commandLinePage() string {
	root := newRoot()
	p := &cliPage{common: commonFlags(root)}
	p.print("# What are the commands, flags, config keys and exit codes?\n\n")
	p.print("<!-- Generated from the texts of `paxos --help`, in cmd/paxos. After changing one: make cli-page -->\n\n")
	lists := cli.Subcommands(root)
	for _, list := range lists {
		var links []string
		for _, c := range list.Commands {
			links = append(links, fmt.Sprintf("[%s](#%s)", c.Name(), anchor(c)))
		}
		p.print("- **%s**: %s\n", list.Title, strings.Join(links, ", "))
	}
	p.print("- [Common flags](#common-flags), [exit codes](troubleshooting.md#exit-codes)\n\n")
	for _, list := range lists {
		p.print("## %s\n\n", list.Title)
		for _, c := range list.Commands {
			p.command(c, "###")
		}
	}
	p.print("## Common flags\n\nSeveral commands have these flags, with the same meaning.\n\n")
	p.flags(p.common)
	return strings.TrimSuffix(p.text.String(), "\n")
}

// cliPage writes a page in Markdown.
type cliPage struct {
	text   strings.Builder
	common []*pflag.Flag  // described at the end of the page
	shown  []shownFlag    // described in the section of an earlier command
	asking *cobra.Command // the first command that has the paragraph about the confirmation
}

type shownFlag struct {
	flag *pflag.Flag
	cmd  *cobra.Command
}

func (p *cliPage) print(format string, args ...any) { fmt.Fprintf(&p.text, format, args...) }

// heading returns the title of a command or help topic.
func heading(cmd *cobra.Command) string {
	if cmd.IsAdditionalHelpTopicCommand() {
		return strings.ReplaceAll(cmd.Name(), "-", " ")
	}
	return cmd.CommandPath()
}

func anchor(cmd *cobra.Command) string { return strings.ReplaceAll(heading(cmd), " ", "-") }

// command writes the section of a command and those of its subcommands.
func (p *cliPage) command(cmd *cobra.Command, level string) {
	p.print("%s %s\n\n%s", level, heading(cmd), p.description(cmd))
	if cmd.IsAdditionalHelpTopicCommand() {
		p.print("\n")
		return
	}
	p.print("\n```text\n%s\n\n%s\n```\n\n", strings.Join(cli.UsageLines(cmd), "\n"), outdent(cmd.Example))
	p.flagsOf(cmd)
	var codes []string
	for _, c := range cli.ExitCodesOf(cmd) {
		if text := fmt.Sprint(c.Code); c.Meaning == cli.ExitMeanings[c.Code] {
			codes = append(codes, text)
		} else {
			codes = append(codes, fmt.Sprintf("%s (%s)", text, inline(c.Meaning)))
		}
	}
	p.print("[Exit codes](troubleshooting.md#exit-codes): %s.\n\n", strings.Join(codes, ", "))
	for _, c := range cmd.Commands() {
		p.command(c, level+"#")
	}
}

var confirmation = regexp.MustCompile(`(?s)The command prints a plan with .*? only prints the plan\.`)

// description returns the text of a command. The page explains the confirmation once, and links to that place from other commands.
func (p *cliPage) description(cmd *cobra.Command) string {
	text := markdown(cmp.Or(cmd.Long, cmd.Short+"."))
	if p.asking != nil {
		return confirmation.ReplaceAllLiteralString(text, fmt.Sprintf("The command asks for confirmation, like [%s](#%s).", heading(p.asking), anchor(p.asking)))
	}
	if confirmation.MatchString(text) {
		p.asking = cmd
	}
	return text
}

// flagsOf writes the flags of a command. The page describes each flag once, and links to that place from other commands.
func (p *cliPage) flagsOf(cmd *cobra.Command) {
	var own []*pflag.Flag
	var links []string
	names := make(map[string][]string) // by link
	for _, f := range cli.OwnFlags(cmd) {
		link := p.linkTo(f)
		if link == "" {
			own = append(own, f)
			p.shown = append(p.shown, shownFlag{flag: f, cmd: cmd})
			continue
		}
		if names[link] == nil {
			links = append(links, link)
		}
		names[link] = append(names[link], "`--"+f.Name+"`")
	}
	p.flags(own)
	for _, link := range links {
		p.print("%s: %s.\n\n", link, strings.Join(names[link], ", "))
	}
}

// linkTo returns a link to the description of a flag, or "" if the page has none yet.
func (p *cliPage) linkTo(f *pflag.Flag) string {
	if slices.ContainsFunc(p.common, func(c *pflag.Flag) bool { return same(c, f) }) {
		return "[Common flags](#common-flags)"
	}
	for _, s := range p.shown {
		if same(s.flag, f) {
			return fmt.Sprintf("As for [%s](#%s)", heading(s.cmd), anchor(s.cmd))
		}
	}
	return ""
}

func (p *cliPage) flags(flags []*pflag.Flag) {
	if len(flags) == 0 {
		return
	}
	p.print("| flag | default | meaning |\n| --- | --- | --- |\n")
	for _, f := range flags {
		name, usage := pflag.UnquoteUsage(f)
		call := strings.TrimSpace("--" + f.Name + " " + name)
		if f.Shorthand != "" {
			call = "-" + f.Shorthand + ", " + call
		}
		value := ""
		if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
			value = "`" + f.DefValue + "`"
		}
		p.print("%s\n", strings.ReplaceAll(fmt.Sprintf("| `%s` | %s | %s |", call, value, inline(usage)), "|  |", "| |"))
	}
	p.print("\n")
}

// commonFlags returns the flags that at least four commands have. No two have the same name.
func commonFlags(root *cobra.Command) (common []*pflag.Flag) {
	var all []*pflag.Flag
	for _, cmd := range allCommands(root) {
		all = append(all, cli.OwnFlags(cmd)...)
	}
	for i, f := range all {
		named := func(c *pflag.Flag) bool { return c.Name == f.Name }
		others := 0
		for _, other := range all[i+1:] {
			if same(f, other) {
				others++
			}
		}
		if others >= 3 && !slices.ContainsFunc(common, named) {
			common = append(common, f)
		}
	}
	return common
}

func same(a, b *pflag.Flag) bool {
	return a.Name == b.Name && a.Usage == b.Usage && a.DefValue == b.DefValue
}

// markdown converts a help text. Indented lines become a list or a block of text.
func markdown(text string) string {
	var out strings.Builder
	var block []string
	end := func() {
		if joined := outdent(strings.Join(block, "\n")); strings.HasPrefix(joined, "- ") {
			out.WriteString(joined + "\n")
		} else if joined != "" {
			out.WriteString("```text\n" + joined + "\n```\n")
		}
		block = nil
	}
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		switch {
		case strings.HasPrefix(line, "  "):
			if len(block) == 0 && !strings.HasSuffix(out.String(), "\n\n") {
				out.WriteString("\n")
			}
			block = append(block, line)
			continue
		case len(block) > 0:
			end()
			if line != "" {
				out.WriteString("\n")
			}
		}
		out.WriteString(inline(line) + "\n")
	}
	end()
	return out.String()
}

// outdent removes the two spaces before each line of an indented text.
func outdent(text string) string {
	return strings.TrimPrefix(strings.ReplaceAll(text, "\n  ", "\n"), "  ")
}

// code matches text that a page shows as code or as a link: quoted words, flags, and pages.
var code = regexp.MustCompile(`\B'([^']+)'\B|\B"([^" ]+|paxos [^"]+)"\B|\{.*\}|--[a-z][a-z0-9-]*|docs/[\w/-]+\.md`)

func inline(text string) string {
	return strings.ReplaceAll(code.ReplaceAllStringFunc(text, func(found string) string {
		if page, ok := strings.CutPrefix(found, "docs/"); ok {
			return "[" + page + "](../" + page + ")"
		}
		return "`" + strings.Trim(found, `'"`) + "`"
	}), "|", `\|`)
}
