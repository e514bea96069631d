package cli

import (
	"github.com/spf13/cobra"
)

// NewCompletion replaces cobra's own command, which has neither examples nor exit codes.
func NewCompletion() *cobra.Command {
	var plain bool
	cmd := &cobra.Command{
		Use:   "completion SHELL",
		Short: "Print a completion script for bash, zsh, fish or powershell",
		Long: `Print a completion script for bash, zsh, fish or powershell.

The shell then completes commands, flags and their values. Bash also needs the package
bash-completion.`,
		Example: `  # for this shell
  source <(paxos completion bash)

  # for all later ones
  paxos completion bash > ~/.local/share/bash-completion/completions/paxos
  paxos completion zsh > "${fpath[1]}/_paxos"
  paxos completion fish > ~/.config/fish/completions/paxos.fish`,
		Annotations: ExitsTo(ExitUsage),
		ValidArgs:   []cobra.Completion{"bash", "zsh", "fish", "powershell"},
		Args:        cobra.MatchAll(cobra.MaximumNArgs(1), cobra.OnlyValidArgs),
		RunE: Action(func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return cmd.Help()
			}
			return writeCompletion(cmd.Root(), args[0], !plain)
		}),
	}
	cmd.Flags().BoolVar(&plain, "no-descriptions", false, "complete without descriptions")
	return cmd
}

func writeCompletion(root *cobra.Command, shell string, descriptions bool) error {
	out := root.OutOrStdout()
	switch {
	case shell == "bash":
		return root.GenBashCompletionV2(out, descriptions)
	case shell == "fish":
		return root.GenFishCompletion(out, descriptions)
	case shell == "zsh" && descriptions:
		return root.GenZshCompletion(out)
	case shell == "zsh":
		return root.GenZshCompletionNoDesc(out)
	case descriptions:
		return root.GenPowerShellCompletionWithDesc(out)
	}
	return root.GenPowerShellCompletion(out)
}
