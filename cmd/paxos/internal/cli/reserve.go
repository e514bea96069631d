package cli

import "github.com/spf13/cobra"

// ReserveVar adds the flag --reserve, with a default in bytes.
func ReserveVar(cmd *cobra.Command, reserve *int64, usual int64) {
	cmd.Flags().Int64Var(reserve, "reserve", usual, "store no values while the disk has fewer than `BYTES` free; 0: no reserve (the default is less on a small volume)")
}

// ReservePercent returns node.Options.ReservePercent: usual, unless the user has set the reserve.
func ReservePercent(cmd *cobra.Command, usual int) int {
	if cmd.Flags().Changed("reserve") {
		return 0
	}
	return usual
}
