package roles

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
)

// NewKeygen returns the command "keygen".
func NewKeygen() *cobra.Command {
	return &cobra.Command{
		Use:   "keygen",
		Short: "Generate a key that authenticates datagrams",
		Long: `Generate a key that authenticates datagrams.

Prints 32 random bytes in hexadecimal. Without a key, the multicast roles stay on the
loopback interface. For a cluster on several hosts, generate the key once, and copy it to
every host, readable only by the user that runs the roles. Give it to every role, client and
command, with --key-file, PAXOS_KEY_FILE or the config key key_file.`,
		Example: `  (umask 077; paxos keygen > paxos.key)    # once, on one host
  scp -p paxos.key n2:                     # to each other host
  paxos acceptor --id 1 --config paxos.conf --key-file paxos.key`,
		Annotations: cli.ExitsTo(cli.ExitUsage),
		Args:        cobra.NoArgs,
		RunE: cli.Action(func(cmd *cobra.Command, _ []string) error {
			key := make([]byte, 32) // as many as AES-256 uses
			rand.Read(key)          // never fails: on an error it ends the program
			_, err := fmt.Fprintln(cmd.OutOrStdout(), hex.EncodeToString(key))
			return err
		}),
	}
}
